-- Refuses forged From addresses: those of users by sending.check-from, and those of other clients
-- by sending.enforce-dmarc. No forgery gets the SPF pass of the MTA's own name.
local AUTHORS_MAX, AUTHORS_MAX_BYTES, SIGNATURES_MAX = 10, 8000, 5

local function refuse(task, why)
  task:set_pre_result('reject', why, 'tidemark')
end

-- Removes comments, and reduces each quoted string to a letter. If one of them is not closed,
-- clients may display any part of the value, so all of it stays.
local function without_remarks(value)
  local kept, depth, is_quoted, is_escaped = {}, 0, false, false
  for c in value:gmatch('.') do
    if is_escaped or c == '\\' and (is_quoted or depth > 0) then
      is_escaped = not is_escaped
    elseif c == '"' and depth == 0 then
      is_quoted = not is_quoted
      table.insert(kept, is_quoted and 'q' or '')
    elseif not is_quoted and (c == '(' or c == ')' and depth > 0) then
      depth = depth + (c == '(' and 1 or -1)
      table.insert(kept, ' ')
    elseif not is_quoted and depth == 0 then
      table.insert(kept, c)
    end
  end
  return (is_quoted or depth > 0) and value or table.concat(kept)
end

-- Adds what a mail client might display as an address to the set, however malformed the value is.
local function add_addresses(set, value)
  local text = without_remarks(value):gsub('[%s%c]+', ' '):gsub(' ?@ ?', '@')
  if not text:find('@') then -- Clients then show the display name.
    text = value
  end
  for _, spelling in ipairs({ text, (text:gsub(' ?%. ?', '.')) }) do
    for word in spelling:gmatch('[^%s%c<>(),;:"\\]+') do
      for at, domain in word:gmatch('()@([%w._\128-\255-]+)') do
        local user = word:sub(1, at - 1):match('[^@]*$')
        set[(user == '' and 'q' or user) .. '@' .. domain:gsub('%.+$', '')] = true
      end
    end
  end
end

-- Calls `on_missing` unless the message has a valid signature of the domain.
local function require_signature(task, domain, on_missing)
  local signatures, verifier = fields_of(task, 'dkim-signature'), rspamd_plugins.dkim
  local function try(index)
    local function on_verified(_, is_valid, _, signer)
      if not is_valid or (signer or ''):lower() ~= domain then
        try(index + 1)
      end
    end
    if not verifier or index > math.min(#signatures, SIGNATURES_MAX) then
      on_missing()
    elseif not verifier.verify(task, task:get_header_full('DKIM-Signature')[index].value,
                               on_verified, 'dkim') then
      try(index + 1)
    end
  end
  try(1)
end

-- A user may resend another customer's message only while its signature is intact.
local function check_user(task, user, values)
  local resender, authors, resenders, checks = fields_of(task, 'resent-from')[1], {}, {}, {}
  if #table.concat(values) + #(resender or '') > AUTHORS_MAX_BYTES then
    return refuse(task, 'The From field is too long')
  end
  for _, value in ipairs(values) do
    add_addresses(authors, value)
  end
  add_addresses(resenders, resender or '')
  for _, set in ipairs({ authors, resenders }) do
    for address in pairs(set) do
      table.insert(checks, { address = address,
                             is_resent = resender and set == authors and #values == 1 })
    end
  end
  if #checks > AUTHORS_MAX then
    return refuse(task, 'The message has too many From addresses')
  end
  local function on_forged()
    refuse(task, 'This account may not use this From address')
  end
  for _, check in ipairs(checks) do
    look_up(task, 'forged', user .. '/' .. check.address, function(domain)
      if check.is_resent then
        require_signature(task, domain, on_forged)
      else
        on_forged()
      end
    end)
  end
end

-- At delivery, Postfix reverses our SRS addresses in the header too, after all checks.
local function has_srs_address(value)
  return value:lower():gsub('["\\]', ''):find('srs[01][=+-]' .. ('[^=]'):rep(8))
end

local function check_from(task)
  local user, values = submitter_of(task), fields_of(task, 'from')
  if user == '' or not (user and tidemark.checks_from or not user and tidemark.enforces_dmarc) then
    return
  elseif has_srs_address(table.concat(values, ' ')) then
    refuse(task, 'The From field has an SRS address')
  elseif user then
    check_user(task, user, values)
  end
end

register('TIDEMARK_FROM', 'prefilter', check_from)

local function is_in_network(ip, network)
  local address, bits = network:match('^%[?([%x.:]+)%]?/?(%d*)$')
  local first = address and require('rspamd_ip').from_string(address)
  if not (first and first:is_valid() and first:get_version() == ip:get_version()) then
    return false
  end
  bits = tonumber(bits) or (ip:get_version() == 4 and 32 or 128)
  return bits == 0 or first:apply_mask(bits):to_string() == ip:apply_mask(bits):to_string()
end

-- A forwarder is known by its network, or by the domain of a sender that passes SPF.
local function is_forwarder(task)
  local ip, sender = task:get_from_ip(), (task:get_from('smtp') or {})[1]
  local domain = sender and task:has_symbol('R_SPF_ALLOW') and sender.domain:lower()
  for _, forwarder in ipairs(tidemark.forwarders) do
    if forwarder:lower() == domain or ip and ip:is_valid() and is_in_network(ip, forwarder) then
      return true
    end
  end
end

-- rspamd reports a DNS failure by another symbol. It finds no policy for several authors.
local function enforce_dmarc(task)
  if not tidemark.enforces_dmarc or submitter_of(task) or is_forwarder(task) then
    return
  elseif task:has_symbol('DMARC_POLICY_REJECT') then
    refuse(task, 'The message fails DMARC, and its domain has the policy p=reject')
  elseif #fields_of(task, 'from') > 1 or #(task:get_from('mime') or {}) > 1 then
    refuse(task, 'DMARC cannot be checked for several From addresses')
  end
end

register('TIDEMARK_DMARC', 'postfilter', enforce_dmarc)

-- Without a sender, SPF checks the MTA's name, and DMARC accepts that for the whole domain. An
-- unproven message from that domain therefore gets a sender, to which no bounce can be delivered.
local function replace_empty_sender(task)
  local sender, authors = (task:get_from({ 'smtp', 'orig' }) or {})[1], {}
  if sender and sender.addr ~= '' or task:cache_get('tidemark_author_checked') or
      task:has_symbol('DMARC_POLICY_ALLOW') and #fields_of(task, 'from') == 1 then
    return
  end
  add_addresses(authors, table.concat(fields_of(task, 'from'), ','))
  for address in pairs(authors) do
    if util.get_tld(address:match('[^@]*$'):lower()) == mta_domain(task) then
      return task:set_milter_reply({ change_from = '<' .. tidemark.unproven .. '>' })
    end
  end
end

register('TIDEMARK_EMPTY_SENDER', 'postfilter', replace_empty_sender)
