"""The part of ops/bench that runs servers and makes reports. The load generator is ops/loadgen."""
