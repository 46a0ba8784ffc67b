// The Lua scripts for leader election on Redis, shared by the ioredis and node-redis variants.

/** Atomically sets the key, with an expiry, if it is free or ours. Returns 0 if another relay has it. */
export const takeScript = `local leader = redis.call('GET', KEYS[1])
if leader and leader ~= ARGV[1] then return 0 end
redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])
return 1`;

/** Deletes the key when it is ours. */
export const releaseScript = `if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end
return 0`;
