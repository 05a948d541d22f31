"""Importing this module lets a measurement import the packages `lib` and `tidemark`."""
import os
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
sys.path[1:1] = [os.path.join(ROOT, "tests"), os.path.join(ROOT, "ops", "python")]
