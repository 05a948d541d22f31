-- Adds Authentication-Results, and removes forged ones (RFC 8601, section 5). Those of other sites
-- stay unless there is a forged one, because a signature may cover them.
local RESULTS = 'Authentication-Results'

-- The other nodes have names in the same domain. A name that is not plain may be ours in disguise.
local function claims_our_name(task, value)
  local name = value:lower():match('^%s*([%w._-]+)[%s%d]*;')
  return not name or name:find(mta_domain(task), 1, true)
end

local function replace_results(task)
  local results = require 'lua_auth_results'
  local lua_util = require 'lua_util'
  local text = results.gen_auth_results(
    task, lua_util.override_defaults(results.default_settings, { add_smtp_user = false }))
  local changes = {
    add_headers = { [RESULTS] = { order = 0,
                                  value = lua_util.fold_header(task, RESULTS, text, ';') } } }
  for _, value in ipairs(fields_of(task, RESULTS:lower())) do
    if claims_our_name(task, value) then
      changes.remove_headers = { [RESULTS] = 0 }
    end
  end
  task:set_milter_reply(changes)
end

register('TIDEMARK_RESULTS', 'postfilter', replace_results)
