"""svg.py: line plots as inline SVG: axes with units, a legend, nothing that needs a library."""
import html
import math

WIDTH, HEIGHT = 560, 330
LEFT, RIGHT, TOP, BOTTOM = 68, 16, 34, 46


def number(n):
    """1500 -> 1.5 k"""
    for size, unit in ((1e9, "G"), (1e6, "M"), (1e3, "k")):
        if abs(n) >= size:
            return "%.3g %s" % (n / size, unit)
    return "%.3g" % n


class Axis:
    """Values to places; logarithmic, or linear from 0."""

    def __init__(self, values, log, ticks=None):
        positive = [v for v in values if v > 0] or [1]
        self.log = log
        self.ticks = ticks
        if log:
            self.low = 10 ** math.floor(math.log10(min(positive)) + 1e-9)
            self.high = 10 ** math.ceil(math.log10(max(positive)) - 1e-9)
            if ticks:
                self.low, self.high = min(ticks), max(ticks)
            if self.high <= self.low:
                self.high = self.low * 10
        else:
            self.step = self.round_up(max(positive) / 6)
            self.low, self.high = 0, math.ceil(max(positive) / self.step - 1e-9) * self.step

    @staticmethod
    def round_up(v):
        power = 10 ** math.floor(math.log10(v))
        return next(k * power for k in (1, 2, 5, 10) if k * power >= v * 0.999)

    def part(self, v):
        """From 0 to 1."""
        if self.log:
            v = max(v, self.low)
            return math.log(v / self.low) / math.log(self.high / self.low)
        return (v - self.low) / (self.high - self.low)

    def marks(self):
        if self.ticks:
            return self.ticks
        if not self.log:
            return [self.step * k for k in range(round(self.high / self.step) + 1)]
        decades = round(math.log10(self.high / self.low))
        steps = (1, 2, 5) if decades <= 2 else (1,)
        return [self.low * 10 ** d * s for d in range(decades + 1) for s in steps
                if self.low * 10 ** d * s <= self.high * 1.001]


class Plot:
    """A title, two axes with names, and series: (label, colour, [(x, y)], dashed)."""

    def __init__(self, title, x_name, y_name, log_x=True, log_y=True, ticks_x=None, width=WIDTH):
        self.title, self.x_name, self.y_name = title, x_name, y_name
        self.log_x, self.log_y, self.ticks_x, self.width = log_x, log_y, ticks_x, width
        self.series, self.notes = [], []

    def add(self, label, colour, points, dashed=False, area=False):
        points = [(x, y) for x, y in points if y is not None]
        if points:
            self.series.append((label, colour, points, dashed, area))

    def note(self, x, text):
        """A vertical line at x."""
        self.notes.append((x, text))

    def place(self, x, y):
        return (LEFT + self.x.part(x) * (self.width - LEFT - RIGHT),
                HEIGHT - BOTTOM - self.y.part(y) * (HEIGHT - TOP - BOTTOM))

    def grid(self):
        out = []
        for v in self.y.marks():
            y = self.place(self.x.low, v)[1]
            out.append("<line class='grid' x1='%d' x2='%d' y1='%.1f' y2='%.1f'/>"
                       "<text x='%d' y='%.1f' text-anchor='end'>%s</text>" % (
                           LEFT, self.width - RIGHT, y, y, LEFT - 7, y + 4, number(v)))
        for v in self.x.marks():
            x = self.place(v, self.y.low)[0]
            out.append("<line class='grid' x1='%.1f' x2='%.1f' y1='%d' y2='%d'/>"
                       "<text x='%.1f' y='%d' text-anchor='middle'>%s</text>" % (
                           x, x, TOP, HEIGHT - BOTTOM, x, HEIGHT - BOTTOM + 16, number(v)))
        return out

    def line(self, series):
        _, colour, points, dashed, area = series
        places = [self.place(*p) for p in points]
        path = " ".join("%.1f,%.1f" % p for p in places)
        out = []
        if area:
            bottom = HEIGHT - BOTTOM
            out.append("<polygon points='%.1f,%d %s %.1f,%d' fill='%s' opacity='0.18'/>" % (
                places[0][0], bottom, path, places[-1][0], bottom, colour))
        out.append("<polyline points='%s' fill='none' stroke='%s' stroke-width='2'%s/>" % (
            path, colour, " stroke-dasharray='5 4'" if dashed else ""))
        if not area and len(places) <= 20:
            out += ["<circle cx='%.1f' cy='%.1f' r='3' fill='%s'/>" % (x, y, colour)
                    for x, y in places]
        return out

    def names(self):
        middle = (LEFT + self.width - RIGHT) / 2
        return ["<text class='title' x='%d' y='18'>%s</text>" % (LEFT, html.escape(self.title)),
                "<text x='%d' y='%d' text-anchor='middle'>%s</text>" % (
                    middle, HEIGHT - 8, html.escape(self.x_name)),
                "<text transform='translate(14 %d) rotate(-90)' text-anchor='middle'>%s</text>" % (
                    (TOP + HEIGHT - BOTTOM) / 2, html.escape(self.y_name))]

    def marked(self):
        out = []
        for x, text in self.notes:
            at = self.place(x, self.y.low)[0]
            out.append("<line x1='%.1f' x2='%.1f' y1='%d' y2='%d' stroke='#222'/>"
                       "<text x='%.1f' y='%d' class='note'>%s</text>" % (
                           at, at, TOP, HEIGHT - BOTTOM, at + 5, TOP + 12, html.escape(text)))
        return out

    def legend(self):
        if len(self.series) == 1 and self.series[0][0] == self.title:
            return ""
        items = ["<span><svg width='26' height='10'><line x1='0' x2='26' y1='5' y2='5' stroke='%s' "
                 "stroke-width='3'%s/></svg> %s</span>" % (
                     colour, " stroke-dasharray='5 4'" if dashed else "", html.escape(label))
                 for label, colour, _, dashed, _ in self.series]
        return "<figcaption>%s</figcaption>" % " ".join(items)

    def draw(self):
        """The whole figure; nothing if there is nothing to show."""
        if not self.series:
            return ""
        points = [p for s in self.series for p in s[2]]
        self.x = Axis([x for x, _ in points], self.log_x, self.ticks_x)
        self.y = Axis([y for _, y in points], self.log_y)
        body = self.names() + self.grid()
        for s in self.series:
            body += self.line(s)
        return "<figure><svg width='%d' height='%d' viewBox='0 0 %d %d'>%s</svg>%s</figure>" % (
            self.width, HEIGHT, self.width, HEIGHT, "\n".join(body + self.marked()), self.legend())
