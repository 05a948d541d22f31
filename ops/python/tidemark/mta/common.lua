-- What all rules share. `tidemark mta rspamd --lua` defines `tidemark` before this text.
local logger = require 'rspamd_logger'
local tcp = require 'rspamd_tcp'
local util = require 'rspamd_util'

local TIMEOUT_SECONDS = 5

local function register(name, stage, callback)
  rspamd_config:register_symbol({ name = name, type = stage, callback = callback,
                                  flags = 'ignore_passthrough,explicit_disable,empty' })
end

local function defer(task, why)
  logger.errx(task, 'cannot check the sender for Tidemark: %s', why)
  task:set_pre_result('soft reject', 'The sender cannot be checked now', 'tidemark')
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

-- Returns the organizational domain of the MTA's own name (RFC 7489, section 3.2).
local function mta_domain(task)
  return util.get_tld(tostring(task:get_request_header('MTA-Name') or util.get_hostname())):lower()
end

-- Returns the unfolded values of all fields with a name, which is in lower case.
local function fields_of(task, name)
  local header = tostring(task:get_raw_headers() or ''):gsub('\r?\n[ \t]', ' ')
  local values = {}
  for line in header:gmatch('[^\r\n]+') do
    local found, value = line:match('^([^%s:]+)%s*:(.*)')
    if found and found:lower() == name then
      table.insert(values, (value:gsub('\t', ' ')))
    end
  end
  return values
end

-- Calls `on_found` with the domain that mta.lookup returns, if any. A failure defers the message.
local function look_up(task, map, key, on_found)
  local function on_answer(failure, data)
    local answer = tostring(failure or data)
    local domain = answer:match('^%d+:OK ([%w._-]+)')
    if domain then
      on_found(domain)
    elseif not answer:find('^%d+:NOTFOUND') then
      defer(task, answer)
    end
  end
  local request = map .. ' ' .. key
  if not tcp.request({ task = task, host = tidemark.host, port = tidemark.port,
                       data = #request .. ':' .. request .. ',', stop_pattern = ',',
                       timeout = TIMEOUT_SECONDS, callback = on_answer }) then
    defer(task, 'cannot connect to mta.lookup')
  end
end
