-- Selects a DKIM key only if the sender may use the address in the From field. Tidemark parses that
-- field and decides.
local FROM_MAX_BYTES, ENOENT = 2000, 2

local function load_key(task, domain)
  task:cache_set('tidemark_author_checked', true)
  local file, why, errno = io.open(tidemark.keys .. '/' .. domain .. '.dkim')
  if not file then
    return errno == ENOENT or defer(task, why)
  end
  local selector, key = (file:read('*a') or ''):match('^(%S+)\n(.*END PRIVATE KEY%-+\n)$')
  file:close()
  if not key then
    return defer(task, 'the key file of ' .. domain .. ' is damaged')
  end
  task:cache_set('tidemark_key', { domain = domain, selector = selector, rawkey = key })
end

local function check_author(task)
  local user, values = submitter_of(task), fields_of(task, 'from')
  if user and #values == 1 and #values[1] <= FROM_MAX_BYTES and not values[1]:find('%c') then
    look_up(task, 'authors', user .. '/' .. values[1], function(domain) load_key(task, domain) end)
  end
end

register('TIDEMARK_AUTHOR', 'prefilter', check_author)

-- Exempts the senders that Tidemark has checked from SRS. Postfix removes the suffix again, and
-- announces that in milter_macro_v.
local function mark_sender(task)
  local sender = (task:get_from({ 'smtp', 'orig' }) or {})[1]
  local has_srs = tostring(task:get_request_header('User-Agent')):find(' tidemark%-srs$')
  if has_srs and submitter_of(task) == '' and sender and
      sender.addr:find('^[^%s"\\<>@]+@[^@]+$') then
    task:set_milter_reply({ change_from = '<' .. sender.addr .. '.checked.tidemark.invalid>' })
  end
end

register('TIDEMARK_SENDER', 'prefilter', mark_sender)
