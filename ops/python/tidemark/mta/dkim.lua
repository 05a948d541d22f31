-- Selects a DKIM key only if the sender may use the address in the From field. Tidemark parses that
-- field and decides. `tidemark mta rspamd --lua` defines `tidemark` before this text.
local logger = require 'rspamd_logger'
local tcp = require 'rspamd_tcp'

local FROM_MAX_BYTES, TIMEOUT_SECONDS, ENOENT = 2000, 5, 2

local function defer(task, why)
  logger.errx(task, 'cannot sign for Tidemark: %s', why)
  task:set_pre_result('soft reject', 'The message cannot be signed now', 'dkim_signing')
end

-- Returns the SASL user, '' if Tidemark has already checked the author, or nil.
local function submitter_of(task)
  local user, ip = task:get_user(), task:get_from_ip()
  if user and user ~= '' then
    return user
  end
  local is_node = ip and ip:is_valid() and tidemark.nodes[ip:to_string()]
  return is_node and (task:get_helo() or ''):find('^author%-checked%.') and '' or nil
end

-- Returns the unfolded value of the only From field, or nil.
local function only_from_field(task)
  local header = '\n' .. tostring(task:get_raw_headers()):gsub('\r?\n[ \t]', ' ')
  local values = {}
  for value in header:gmatch('[\r\n][Ff][Rr][Oo][Mm]%s*:([^\r\n]*)') do
    table.insert(values, (value:gsub('\t', ' ')))
  end
  if #values == 1 and #values[1] <= FROM_MAX_BYTES and not values[1]:find('%c') then
    return values[1]
  end
end

local function load_key(task, domain)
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
  local user = submitter_of(task)
  local from = user and only_from_field(task)
  if not from then
    return
  end
  local function on_answer(failure, data)
    local answer = tostring(failure or data)
    local domain = answer:match('^%d+:OK ([%w._-]+)')
    if domain then
      load_key(task, domain)
    elseif not answer:find('^%d+:NOTFOUND') then
      defer(task, answer)
    end
  end
  local request = 'authors ' .. user .. '/' .. from
  if not tcp.request({ task = task, host = tidemark.host, port = tidemark.port,
                       data = #request .. ':' .. request .. ',', stop_pattern = ',',
                       timeout = TIMEOUT_SECONDS, callback = on_answer }) then
    defer(task, 'cannot connect to mta.lookup')
  end
end

rspamd_config:register_symbol({ name = 'TIDEMARK_AUTHOR', type = 'prefilter',
                                flags = 'ignore_passthrough', callback = check_author })
