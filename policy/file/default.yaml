# The built-in policy, for nodes without --policy: the published limits of a large chat API.
# docs/built-in.md describes it. To write your own, start from "weir policy init".

version: 1

mode: in_order # as published: a refused request stays counted in the buckets before the refusing one
global: {limit: 50, window: 1s, flags: {HIGH_GLOBAL_RATE_LIMIT: 1200}, effect: revoke_session}
bypass_flag: RATE_LIMIT_BYPASS

buckets:
  # Signing in and sessions
  "auth:register": {limit: 10, window: 10s, section: auth}
  "auth:login": {limit: 10, window: 10s, section: auth}
  "auth:sso:start": {limit: 10, window: 10s, section: auth}
  "auth:sso:complete": {limit: 15, window: 10s, section: auth}
  "auth:login:mfa": {limit: 5, window: 1m, section: auth}
  "auth:verify": {limit: 10, window: 1m, section: auth}
  "auth:verify:resend": {limit: 10, window: 1m, section: auth}
  "auth:forgot": {limit: 5, window: 1m, section: auth}
  "auth:reset": {limit: 10, window: 1m, section: auth}
  "auth:reset:validate": {limit: 20, window: 1m, section: auth}
  "auth:email_revert": {limit: 10, window: 1m, section: auth}
  "auth:sessions": {limit: 40, window: 10s, section: auth}
  "auth:sessions:logout": {limit: 20, window: 10s, section: auth}
  "auth:authorize_ip": {limit: 5, window: 1m, section: auth}
  "auth:ip_authorization_resend": {limit: 5, window: 1m, section: auth}
  "auth:ip_authorization_poll": {limit: 60, window: 1m, section: auth}
  "auth:logout": {limit: 20, window: 10s, section: auth}
  "auth:webauthn:options": {limit: 20, window: 10s, section: auth}
  "auth:webauthn:authenticate": {limit: 10, window: 10s, section: auth}
  "mfa:webauthn:list": {limit: 40, window: 10s, section: auth}
  "mfa:webauthn:registration_options": {limit: 20, window: 10s, section: auth}
  "mfa:webauthn:register": {limit: 10, window: 1m, section: auth}
  "mfa:webauthn:update": {limit: 20, window: 10s, section: auth}
  "mfa:webauthn:delete": {limit: 10, window: 1m, section: auth}
  "mfa:webauthn:two_factor": {limit: 10, window: 1m, section: auth}
  "phone:send_verification": {limit: 5, window: 1m, section: auth}
  "phone:verify_code": {limit: 10, window: 1m, section: auth}
  "auth:handoff:initiate": {limit: 10, window: 1m, section: auth}
  "auth:handoff:info": {limit: 10, window: 1m, section: auth}
  "auth:handoff:complete": {limit: 10, window: 1m, section: auth}
  "auth:handoff:status": {limit: 60, window: 1m, section: auth}
  "auth:handoff:cancel": {limit: 10, window: 1m, section: auth}
  "sudo:webauthn:options": {limit: 10, window: 1m, section: auth}
  "sudo:mfa:methods": {limit: 20, window: 1m, section: auth}

  # OAuth and applications
  "oauth:authorize": {limit: 60, window: 1m, section: oauth}
  "oauth:consent": {limit: 60, window: 1m, section: oauth}
  "oauth:token": {limit: 120, window: 1m, section: oauth}
  "oauth:introspect": {limit: 120, window: 1m, section: oauth}
  "oauth:revoke": {limit: 120, window: 1m, section: oauth}
  "oauth_dev:clients:list": {limit: 60, window: 1m, section: oauth}
  "oauth_dev:clients:create": {limit: 10, window: 1h, section: oauth}
  "oauth_dev:clients:update::client_id": {limit: 30, window: 1m, section: oauth}
  "oauth_dev:clients:rotate_secret::client_id": {limit: 10, window: 1h, section: oauth}
  "oauth_dev:clients:delete::client_id": {limit: 10, window: 1h, section: oauth}
  "oauth_dev:teams:list": {limit: 60, window: 1m, section: oauth}
  "oauth_dev:teams:create": {limit: 15, window: 1h, section: oauth}
  "oauth_dev:teams:delete::team_id": {limit: 15, window: 1h, section: oauth}
  "oauth_dev:teams:members:list::team_id": {limit: 60, window: 1m, section: oauth}
  "oauth_dev:teams:members:add::team_id": {limit: 30, window: 1m, section: oauth}
  "oauth_dev:teams:members:remove::team_id::user_id": {limit: 30, window: 1m, section: oauth}
  "oauth_dev:bot_tokens:list::client_id": {limit: 60, window: 1m, section: oauth}
  "oauth_dev:bot_tokens:create::client_id": {limit: 20, window: 1m, section: oauth}
  "oauth_dev:bot_tokens:revoke": {limit: 40, window: 1m, section: oauth}

  # Users and their settings
  "user:read::user_id": {limit: 100, window: 10s, section: user}
  "user:profile::target_id": {limit: 100, window: 10s, section: user}
  "user:check_tag": {limit: 60, window: 10s, section: user}
  "user:update": {limit: 20, window: 1m, section: user}
  "user:email_change:start": {limit: 10, window: 1m, section: user}
  "user:email_change:resend_original": {limit: 10, window: 1m, section: user}
  "user:email_change:verify_original": {limit: 20, window: 1m, section: user}
  "user:email_change:request_new": {limit: 10, window: 1m, section: user}
  "user:email_change:resend_new": {limit: 10, window: 1m, section: user}
  "user:email_change:verify_new": {limit: 20, window: 1m, section: user}
  "user:email_change:apply": {limit: 20, window: 1m, section: user}
  "user:email_change:bounced:request_new": {limit: 10, window: 1m, section: user}
  "user:email_change:bounced:resend_new": {limit: 10, window: 1m, section: user}
  "user:email_change:bounced:verify_new": {limit: 20, window: 1m, section: user}
  "user:password_change:start": {limit: 10, window: 1m, section: user}
  "user:password_change:resend": {limit: 10, window: 1m, section: user}
  "user:password_change:verify": {limit: 20, window: 1m, section: user}
  "user:password_change:complete": {limit: 10, window: 1m, section: user}
  "user:account:disable": {limit: 5, window: 1h, section: user}
  "user:account:delete": {limit: 5, window: 1h, section: user}
  "user:phone_gate_escape:preview": {limit: 20, window: 1m, section: user}
  "user:phone_gate_escape:execute": {limit: 5, window: 1h, section: user}
  "user:data:harvest": {limit: 5, window: 30m, section: user}
  "user:preload_messages": {limit: 40, window: 10s, section: user}
  "user:messages:bulk_delete": {limit: 6, window: 1m, section: user}
  "user:messages:bulk_delete_mine_filtered": {limit: 5, window: 30m, section: user}
  "user:settings:get": {limit: 40, window: 10s, section: user}
  "user:settings:update": {limit: 20, window: 10s, section: user}
  "user:guild_settings:update": {limit: 30, window: 10s, section: user}
  "user:channels": {limit: 40, window: 10s, section: user}
  "user:group_dm:create": {limit: 10, window: 1h, exempt_from_global: true, section: user}
  "user:group_dm:recipient:add": {limit: 10, window: 1h, exempt_from_global: true, section: user}
  "user:relationships:list": {limit: 40, window: 10s, section: user}
  "user:friend_request:send": {limit: 10, window: 1m, section: user}
  "user:friend_request:accept": {limit: 20, window: 10s, section: user}
  "user:block": {limit: 20, window: 10s, section: user}
  "user:friend_request:bulk_ignore": {limit: 5, window: 1m, section: user}
  "user:relationship:delete": {limit: 30, window: 10s, section: user}
  "user:relationship:update": {limit: 30, window: 10s, section: user}
  "user:notes:read": {limit: 60, window: 10s, section: user}
  "user:notes:write": {limit: 40, window: 10s, section: user}
  "user:mentions:read": {limit: 40, window: 10s, section: user}
  "user:mentions:delete": {limit: 60, window: 10s, section: user}
  "user:saved_messages:read": {limit: 40, window: 10s, section: user}
  "user:saved_messages:write": {limit: 30, window: 10s, section: user}
  "user:mfa:totp:enable": {limit: 10, window: 1m, section: user}
  "user:mfa:totp:disable": {limit: 10, window: 1m, section: user}
  "user:authorized_ips:forget": {limit: 10, window: 1m, section: user}
  "user:mfa:backup_codes": {limit: 6, window: 1m, section: user}
  "user:mfa:backup_codes_challenge:start": {limit: 6, window: 1m, section: user}
  "user:mfa:backup_codes_challenge:resend": {limit: 6, window: 1m, section: user}
  "user:mfa:backup_codes_challenge:verify": {limit: 20, window: 1m, section: user}
  "user:mfa:backup_codes_challenge:regenerate": {limit: 6, window: 1m, section: user}
  "user:push:subscribe": {limit: 20, window: 1m, section: user}
  "user:push:unsubscribe": {limit: 40, window: 1m, section: user}
  "user:push:list": {limit: 40, window: 10s, section: user}
  "user:harvest:latest": {limit: 40, window: 10s, section: user}
  "user:harvest:status": {limit: 40, window: 10s, section: user}
  "user:harvest:download": {limit: 10, window: 1m, section: user}
  "user:harvest:download_file": {limit: 60, window: 1m, section: user}
  "user:entrance_sound:list": {limit: 30, window: 1m, section: user}
  "user:entrance_sound:upload": {limit: 5, window: 5m, section: user}
  "user:entrance_sound:mutate": {limit: 20, window: 1m, section: user}

  # Channels, messages and calls
  "channel:read::channel_id": {limit: 100, window: 10s, section: channel}
  "channel:update::channel_id": {limit: 20, window: 10s, section: channel}
  "channel:delete::channel_id": {limit: 20, window: 10s, section: channel}
  "channel:read_state:delete::channel_id": {limit: 40, window: 10s, section: channel}
  "channel:messages:read::channel_id": {limit: 100, window: 10s, section: channel}
  "channel:messages:bulk_read": {limit: 20, window: 10s, section: channel}
  "channel:message:read::channel_id": {limit: 100, window: 10s, section: channel}
  "channel:message:create::channel_id": {limit: 20, window: 10s, section: channel}
  "channel:message:update::channel_id": {limit: 20, window: 10s, section: channel}
  "channel:message:delete::channel_id": {limit: 20, window: 10s, section: channel}
  "channel:message:bulk_delete::channel_id": {limit: 10, window: 10s, section: channel}
  "channel:message:purge::channel_id": {limit: 2, window: 1m, section: channel}
  "channel:message:ack::channel_id": {limit: 100, window: 10s, section: channel}
  "channel:search::channel_id": {limit: 20, window: 10s, section: channel}
  "channel:attachment:upload::channel_id": {limit: 10, window: 10s, section: channel}
  "attachment:delete": {limit: 40, window: 10s, section: channel}
  "attachment:refresh_urls": {limit: 20, window: 10s, section: channel}
  "channel:typing::channel_id": {limit: 20, window: 10s, section: channel}
  "channel:pins::channel_id": {limit: 20, window: 10s, section: channel}
  "channel:reactions::channel_id": {limit: 30, window: 10s, section: channel}
  "channel:call:get::channel_id": {limit: 60, window: 10s, section: channel}
  "channel:call:update::channel_id": {limit: 10, window: 10s, section: channel}
  "channel:call:ring::channel_id": {limit: 5, window: 10s, section: channel}
  "channel:call:stop_ringing::channel_id": {limit: 20, window: 10s, section: channel}
  "channel:stream:update::stream_key": {limit: 20, window: 10s, section: channel}
  "channel:stream:preview:get::stream_key": {limit: 60, window: 10s, section: channel}
  "channel:stream:preview:post::stream_key": {limit: 20, window: 10s, section: channel}
  "channel:stream:preview:upload_url::stream_key": {limit: 20, window: 10s, section: channel}
  "channel:stream:preview:delete::stream_key": {limit: 20, window: 10s, section: channel}
  "voice:entrance_sound:play::user_id::channel_id": {limit: 3, window: 30s, section: channel}

  # Discovery
  "discovery:search": {limit: 30, window: 10s, section: discovery}
  "discovery:categories": {limit: 60, window: 10s, section: discovery}
  "discovery:join": {limit: 10, window: 1m, section: discovery}
  "discovery:apply::guild_id": {limit: 5, window: 1m, section: discovery}
  "discovery:status::guild_id": {limit: 30, window: 10s, section: discovery}
  "discovery:admin:list": {limit: 30, window: 10s, section: discovery}
  "discovery:admin:action": {limit: 20, window: 10s, section: discovery}

  # Donations
  "donation:request_link": {limit: 3, window: 1h, section: donation}
  "donation:request_link:email": {limit: 10, window: 1h, keyed_by: email, scope: shared, section: donation}
  "donation:manage": {limit: 10, window: 1m, section: donation}
  "donation:checkout": {limit: 5, window: 1m, section: donation}
  "donation:checkout:email": {limit: 10, window: 1h, keyed_by: email, scope: shared, section: donation}

  # Guilds
  "guild:create": {limit: 10, window: 1m, section: guild}
  "guild:list": {limit: 40, window: 10s, section: guild}
  "guild:read::guild_id": {limit: 100, window: 10s, section: guild}
  "guild:update::guild_id": {limit: 20, window: 10s, section: guild}
  "guild:delete::guild_id": {limit: 10, window: 1m, section: guild}
  "guild:leave::guild_id": {limit: 10, window: 10s, section: guild}
  "guild:vanity_url:get::guild_id": {limit: 100, window: 10s, section: guild}
  "guild:vanity_url:patch::guild_id": {limit: 10, window: 1m, section: guild}
  "guild:members::guild_id": {limit: 40, window: 10s, section: guild}
  "guild:member:update::guild_id": {limit: 20, window: 10s, section: guild}
  "guild:member:remove::guild_id": {limit: 20, window: 10s, section: guild}
  "guild:member:role:add::guild_id": {limit: 20, window: 10s, section: guild}
  "guild:member:role:remove::guild_id": {limit: 20, window: 10s, section: guild}
  "guild:channels:list::guild_id": {limit: 60, window: 10s, section: guild}
  "guild:channel:create::guild_id": {limit: 10, window: 1m, section: guild}
  "guild:channel:positions::guild_id": {limit: 30, window: 10s, section: guild}
  "guild:search::guild_id": {limit: 20, window: 10s, section: guild}
  "guild:audit_logs::guild_id": {limit: 20, window: 10s, section: guild}
  "guild:role:create::guild_id": {limit: 10, window: 1m, section: guild}
  "guild:role:update::guild_id": {limit: 20, window: 10s, section: guild}
  "guild:role:delete::guild_id": {limit: 10, window: 1m, section: guild}
  "guild:role:positions::guild_id": {limit: 20, window: 10s, section: guild}
  "guild:role:list::guild_id": {limit: 60, window: 10s, section: guild}
  "guild:role:hoist_positions::guild_id": {limit: 20, window: 10s, section: guild}
  "guild:role:hoist_positions_reset::guild_id": {limit: 10, window: 1m, section: guild}
  "guild:emojis:list::guild_id": {limit: 60, window: 10s, section: guild}
  "guild:emoji:create::guild_id": {limit: 10, window: 30s, section: guild}
  "guild:emoji:bulk_create::guild_id": {limit: 6, window: 1m, section: guild}
  "guild:emoji:clone::guild_id": {limit: 10, window: 30s, section: guild}
  "guild:emoji:update::guild_id": {limit: 20, window: 10s, section: guild}
  "guild:emoji:delete::guild_id": {limit: 10, window: 30s, section: guild}
  "guild:emoji:delete:daily::guild_id": {limit: 300, window: 1d, section: guild}
  "guild:emoji:metadata::user_id": {limit: 60, window: 10s, section: guild}
  "guild:emoji:source::user_id": {limit: 60, window: 10s, section: guild}
  "guild:sticker:list::guild_id": {limit: 60, window: 10s, section: guild}
  "guild:sticker:create::guild_id": {limit: 10, window: 30s, section: guild}
  "guild:sticker:bulk_create::guild_id": {limit: 6, window: 1m, section: guild}
  "guild:sticker:clone::guild_id": {limit: 10, window: 30s, section: guild}
  "guild:sticker:update::guild_id": {limit: 20, window: 10s, section: guild}
  "guild:sticker:delete::guild_id": {limit: 10, window: 30s, section: guild}
  "guild:sticker:delete:daily::guild_id": {limit: 300, window: 1d, section: guild}
  "guild:sticker:metadata::user_id": {limit: 60, window: 10s, section: guild}
  "guild:sticker:source::user_id": {limit: 60, window: 10s, section: guild}

  # Invites
  "invite:read::invite_code": {limit: 100, window: 10s, section: invite}
  "invite:accept": {limit: 10, window: 10s, section: invite}
  "invite:create::channel_id": {limit: 20, window: 1m, section: invite}
  "invite:delete::invite_code": {limit: 20, window: 10s, section: invite}
  "invite:list::channel_id": {limit: 40, window: 10s, section: invite}
  "invite:list::guild_id": {limit: 40, window: 10s, section: invite}

  # Webhooks
  "webhook:list::guild_id": {limit: 40, window: 10s, section: webhook}
  "webhook:list::channel_id": {limit: 40, window: 10s, section: webhook}
  "webhook:create::channel_id": {limit: 10, window: 1m, section: webhook}
  "webhook:read::webhook_id": {limit: 100, window: 10s, section: webhook}
  "webhook:update::webhook_id": {limit: 20, window: 10s, section: webhook}
  "webhook:delete::webhook_id": {limit: 20, window: 10s, section: webhook}
  "webhook:execute::webhook_id": {limit: 60, window: 1m, exempt_from_global: true, section: webhook}
  "webhook:message_get::webhook_id": {limit: 60, window: 1m, exempt_from_global: true, section: webhook}
  "webhook:message_edit::webhook_id": {limit: 30, window: 1m, exempt_from_global: true, section: webhook}
  "webhook:message_delete::webhook_id": {limit: 30, window: 1m, exempt_from_global: true, section: webhook}
  "webhook:github::webhook_id": {limit: 200, window: 1m, exempt_from_global: true, section: webhook}
  "webhook:instatus::webhook_id": {limit: 200, window: 1m, exempt_from_global: true, section: webhook}

  # GIFs, payments and gifts
  "gif:search": {limit: 40, window: 10s, section: integration}
  "gif:featured": {limit: 40, window: 10s, section: integration}
  "gif:trending": {limit: 40, window: 10s, section: integration}
  "gif:suggest": {limit: 40, window: 10s, section: integration}
  "gif:register_share": {limit: 60, window: 10s, section: integration}
  "stripe:visionary:slots": {limit: 20, window: 10s, section: integration}
  "stripe:price:ids": {limit: 40, window: 10s, section: integration}
  "stripe:checkout:subscription": {limit: 3, window: 1m, section: integration}
  "stripe:checkout:subscription:preapproval": {limit: 5, window: 1m, section: integration}
  "stripe:checkout:subscription:preapproval:continue": {limit: 30, window: 1m, section: integration}
  "stripe:checkout:gift": {limit: 3, window: 1m, section: integration}
  "stripe:subscription:current_price": {limit: 20, window: 10s, section: integration}
  "stripe:premium:state": {limit: 30, window: 10s, section: integration}
  "stripe:premium:perks_disabled": {limit: 10, window: 1m, section: integration}
  "stripe:customer_portal": {limit: 5, window: 1m, section: integration}
  "stripe:subscription:cancel": {limit: 5, window: 1m, section: integration}
  "stripe:premium:grace:end": {limit: 3, window: 1m, section: integration}
  "stripe:refund:eligibility": {limit: 30, window: 1m, section: integration}
  "stripe:refund:latest": {limit: 3, window: 1m, section: integration}
  "stripe:subscription:reactivate": {limit: 5, window: 1m, section: integration}
  "stripe:subscription:change": {limit: 5, window: 1m, section: integration}
  "stripe:visionary:rejoin": {limit: 5, window: 1m, section: integration}
  "age_verification": {limit: 3, window: 1m, section: integration}
  "gift:get": {limit: 60, window: 10s, section: integration}
  "gift:redeem": {limit: 10, window: 1m, section: integration}
  "gifts:list": {limit: 40, window: 10s, section: integration}
  "stripe:webhook": {limit: 300, window: 1m, exempt_from_global: true, section: integration}

  # Administration
  "admin:lookup": {limit: 200, window: 1m, section: admin}
  "admin:user:modify": {limit: 100, window: 1m, section: admin}
  "admin:guild:modify": {limit: 100, window: 1m, section: admin}
  "admin:ban:operation": {limit: 60, window: 1m, section: admin}
  "admin:bulk:operation": {limit: 20, window: 1m, section: admin}
  "admin:gateway:reload": {limit: 5, window: 1m, section: admin}
  "admin:message:operation": {limit: 100, window: 1m, section: admin}
  "admin:code:generation": {limit: 30, window: 1m, section: admin}
  "admin:audit_log": {limit: 100, window: 1m, section: admin}
  "admin:jobs:view": {limit: 600, window: 1m, section: admin}
  "admin:general": {limit: 200, window: 1m, section: admin}

  # Everything else
  "instance:info": {limit: 60, window: 1m, section: misc}
  "ip:geo_lookup": {limit: 30, window: 1m, section: misc}
  "download:desktop:latest": {limit: 60, window: 1m, section: misc}
  "download:desktop:metadata": {limit: 120, window: 1m, section: misc}
  "download:artifact": {limit: 5, window: 1m, section: misc}
  "download:package": {limit: 5, window: 1m, section: misc}
  "download:store:redirect": {limit: 30, window: 1m, section: misc}
  "download:module": {limit: 30, window: 1m, section: misc}
  "read_state:ack_bulk": {limit: 20, window: 10s, section: misc}
  "report:create": {limit: 10, window: 1h, section: misc}
  "dsa:report:email:send": {limit: 5, window: 1h, section: misc}
  "dsa:report:email:verify": {limit: 10, window: 1h, section: misc}
  "dsa:report:create": {limit: 5, window: 1h, section: misc}
  "report:list": {limit: 40, window: 10s, section: misc}
  "favorite_meme:list": {limit: 60, window: 10s, section: misc}
  "favorite_meme:get": {limit: 100, window: 10s, section: misc}
  "favorite_meme:create:message": {limit: 10, window: 1m, section: misc}
  "favorite_meme:create:url": {limit: 20, window: 1m, section: misc}
  "favorite_meme:update": {limit: 30, window: 10s, section: misc}
  "favorite_meme:delete": {limit: 30, window: 10s, section: misc}
  "favorite_gif:resolve": {limit: 30, window: 1m, section: misc}
  "unfurl:debug": {limit: 10, window: 1m, section: misc}
  "gateway:bot_info": {limit: 60, window: 1m, section: misc}
  "theme:share:create": {limit: 20, window: 1m, section: misc}
  "search:messages": {limit: 20, window: 10s, section: misc}
  "default": {limit: 60, window: 10s, section: misc}

  # Connections to other services
  "connection:list": {limit: 60, window: 1m, section: connection}
  "connection:create": {limit: 5, window: 1m, section: connection}
  "connection:update": {limit: 30, window: 1m, section: connection}
  "connection:delete": {limit: 10, window: 1m, section: connection}
  "connection:verify_and_create": {limit: 5, window: 1m, section: connection}
  "connection:bluesky:client_document": {limit: 60, window: 1m, section: connection}
  "connection:bluesky:callback": {limit: 10, window: 1m, section: connection}

routes:
  # /.well-known
  GET /.well-known/fluxer: ["instance:info"]

  # /_health
  GET /_health: []

  # /_metrics
  GET /_metrics: []

  # /admin
  GET /admin/api-keys: ["admin:lookup"]
  POST /admin/api-keys: ["admin:code:generation"]
  DELETE /admin/api-keys/:keyId: ["admin:user:modify"]
  POST /admin/applications/list-by-guild: ["admin:lookup"]
  POST /admin/applications/list-by-owner: ["admin:lookup"]
  POST /admin/applications/lookup: ["admin:lookup"]
  POST /admin/applications/transfer-ownership: ["admin:guild:modify"]
  GET /admin/archives/:subjectType/:subjectId/:archiveId: ["admin:lookup"]
  GET /admin/archives/:subjectType/:subjectId/:archiveId/download: ["admin:lookup"]
  POST /admin/archives/guild: ["admin:lookup"]
  POST /admin/archives/list: ["admin:lookup"]
  POST /admin/archives/user: ["admin:lookup"]
  POST /admin/assets/purge: ["admin:guild:modify"]
  POST /admin/audit-logs: ["admin:audit_log"]
  POST /admin/audit-logs/search: ["admin:audit_log"]
  POST /admin/bans/avatar-hash/add: ["admin:ban:operation"]
  POST /admin/bans/avatar-hash/check: ["admin:ban:operation"]
  POST /admin/bans/avatar-hash/remove: ["admin:ban:operation"]
  POST /admin/bans/email/add: ["admin:ban:operation"]
  POST /admin/bans/email/check: ["admin:ban:operation"]
  POST /admin/bans/email/remove: ["admin:ban:operation"]
  POST /admin/bans/file-sha/add: ["admin:ban:operation"]
  POST /admin/bans/file-sha/bulk-add: ["admin:ban:operation"]
  POST /admin/bans/file-sha/check: ["admin:ban:operation"]
  POST /admin/bans/file-sha/remove: ["admin:ban:operation"]
  POST /admin/bans/ip/add: ["admin:ban:operation"]
  POST /admin/bans/ip/check: ["admin:ban:operation"]
  POST /admin/bans/ip/remove: ["admin:ban:operation"]
  POST /admin/bans/phrase/add: ["admin:ban:operation"]
  POST /admin/bans/phrase/check: ["admin:ban:operation"]
  POST /admin/bans/phrase/remove: ["admin:ban:operation"]
  POST /admin/bans/profile-substring/add: ["admin:ban:operation"]
  POST /admin/bans/profile-substring/check: ["admin:ban:operation"]
  POST /admin/bans/profile-substring/remove: ["admin:ban:operation"]
  POST /admin/bans/url-domain/add: ["admin:ban:operation"]
  POST /admin/bans/url-domain/check: ["admin:ban:operation"]
  POST /admin/bans/url-domain/remove: ["admin:ban:operation"]
  POST /admin/bans/url/add: ["admin:ban:operation"]
  POST /admin/bans/url/check: ["admin:ban:operation"]
  POST /admin/bans/url/remove: ["admin:ban:operation"]
  POST /admin/bulk/add-guild-members: ["admin:bulk:operation"]
  POST /admin/bulk/schedule-user-deletion: ["admin:bulk:operation"]
  POST /admin/bulk/update-guild-features: ["admin:bulk:operation"]
  POST /admin/bulk/update-suspicious-activity-flags: ["admin:bulk:operation"]
  POST /admin/bulk/update-user-flags: ["admin:bulk:operation"]
  POST /admin/codes/gift: ["admin:code:generation"]
  GET /admin/discovery/applications: ["discovery:admin:list"]
  POST /admin/discovery/applications/:guild_id/approve: ["discovery:admin:action"]
  POST /admin/discovery/applications/:guild_id/reject: ["discovery:admin:action"]
  POST /admin/discovery/guilds/:guild_id/remove: ["discovery:admin:action"]
  GET /admin/discovery/listed: ["discovery:admin:list"]
  POST /admin/gateway/memory-stats: ["admin:lookup"]
  POST /admin/gateway/reload-all: ["admin:gateway:reload"]
  GET /admin/gateway/stats: ["admin:lookup"]
  GET /admin/gateway/voice-state-counts: ["admin:lookup"]
  GET /admin/guilds/:guild_id/emojis: ["admin:lookup"]
  GET /admin/guilds/:guild_id/stickers: ["admin:lookup"]
  POST /admin/guilds/audit-logs: ["admin:lookup"]
  POST /admin/guilds/ban-member: ["admin:guild:modify"]
  POST /admin/guilds/clear-fields: ["admin:guild:modify"]
  POST /admin/guilds/delete: ["admin:guild:modify"]
  POST /admin/guilds/force-add-user: ["admin:guild:modify"]
  POST /admin/guilds/kick-member: ["admin:guild:modify"]
  POST /admin/guilds/list-members: ["admin:lookup"]
  POST /admin/guilds/lookup: ["admin:lookup"]
  POST /admin/guilds/reload: ["admin:guild:modify"]
  POST /admin/guilds/search: ["admin:lookup"]
  POST /admin/guilds/shutdown: ["admin:guild:modify"]
  POST /admin/guilds/transfer-ownership: ["admin:guild:modify"]
  POST /admin/guilds/update-features: ["admin:guild:modify"]
  POST /admin/guilds/update-name: ["admin:guild:modify"]
  POST /admin/guilds/update-settings: ["admin:guild:modify"]
  POST /admin/guilds/update-vanity: ["admin:guild:modify"]
  POST /admin/instance-config/branding-asset: ["admin:user:modify"]
  POST /admin/instance-config/get: ["admin:lookup"]
  POST /admin/instance-config/integrations/smtp/test: ["admin:user:modify"]
  POST /admin/instance-config/pending-registrations/approve: ["admin:user:modify"]
  POST /admin/instance-config/pending-registrations/reject: ["admin:user:modify"]
  POST /admin/instance-config/registration-urls/create: ["admin:user:modify"]
  POST /admin/instance-config/registration-urls/revoke: ["admin:user:modify"]
  POST /admin/instance-config/update: ["admin:user:modify"]
  POST /admin/jobs/active: ["admin:jobs:view"]
  POST /admin/jobs/cancel: ["admin:jobs:view"]
  POST /admin/jobs/get: ["admin:jobs:view"]
  POST /admin/jobs/list: ["admin:jobs:view"]
  POST /admin/limit-config/get: ["admin:lookup"]
  POST /admin/limit-config/update: ["admin:user:modify"]
  POST /admin/messages/browse: ["admin:message:operation"]
  POST /admin/messages/delete: ["admin:message:operation"]
  POST /admin/messages/delete-all: ["admin:message:operation"]
  POST /admin/messages/lookup: ["admin:message:operation"]
  POST /admin/messages/lookup-by-attachment: ["admin:message:operation"]
  POST /admin/messages/report-to-ncmec: ["admin:message:operation"]
  POST /admin/messages/search: ["admin:message:operation"]
  POST /admin/messages/shred: ["admin:message:operation"]
  POST /admin/messages/shred-status: ["admin:message:operation"]
  GET /admin/reports/:report_id: ["admin:lookup"]
  POST /admin/reports/list: ["admin:lookup"]
  POST /admin/reports/resolve: ["admin:lookup"]
  POST /admin/reports/search: ["admin:lookup"]
  POST /admin/search/refresh-index: ["admin:lookup"]
  POST /admin/search/refresh-status: ["admin:lookup"]
  POST /admin/suspicious-email-domains/add: ["admin:ban:operation"]
  POST /admin/suspicious-email-domains/check: ["admin:ban:operation"]
  POST /admin/suspicious-email-domains/remove: ["admin:ban:operation"]
  POST /admin/system-dm/send: ["admin:message:operation"]
  POST /admin/users/:user_id/ban-avatar: ["admin:ban:operation"]
  GET /admin/users/@me: ["admin:lookup"]
  POST /admin/users/cancel-bulk-message-deletion: ["admin:user:modify"]
  POST /admin/users/cancel-deletion: ["admin:user:modify"]
  POST /admin/users/change-dob: ["admin:user:modify"]
  POST /admin/users/change-email: ["admin:user:modify"]
  POST /admin/users/change-log: ["admin:lookup"]
  POST /admin/users/change-username: ["admin:user:modify"]
  POST /admin/users/clear-fields: ["admin:user:modify"]
  POST /admin/users/delete-webauthn-credential: ["admin:user:modify"]
  POST /admin/users/disable-mfa: ["admin:user:modify"]
  POST /admin/users/disable-suspicious: ["admin:user:modify"]
  POST /admin/users/list-dm-channels: ["admin:lookup"]
  POST /admin/users/list-group-dm-channels: ["admin:lookup"]
  POST /admin/users/list-guilds: ["admin:lookup"]
  POST /admin/users/list-relationships: ["admin:lookup"]
  POST /admin/users/list-sessions: ["admin:user:modify"]
  POST /admin/users/list-webauthn-credentials: ["admin:user:modify"]
  POST /admin/users/lookup: ["admin:lookup"]
  POST /admin/users/remove-relationship: ["admin:user:modify"]
  POST /admin/users/remove-relationships-by-category: ["admin:user:modify"]
  POST /admin/users/resend-verification-email: ["admin:user:modify"]
  POST /admin/users/schedule-deletion: ["admin:user:modify"]
  POST /admin/users/search: ["admin:lookup"]
  POST /admin/users/send-password-reset: ["admin:user:modify"]
  POST /admin/users/set-acls: ["admin:user:modify"]
  POST /admin/users/set-bot-status: ["admin:user:modify"]
  POST /admin/users/set-system-status: ["admin:user:modify"]
  POST /admin/users/set-traits: ["admin:user:modify"]
  POST /admin/users/temp-ban: ["admin:user:modify"]
  POST /admin/users/terminate-sessions: ["admin:user:modify"]
  POST /admin/users/unban: ["admin:user:modify"]
  POST /admin/users/update-flags: ["admin:user:modify"]
  POST /admin/users/update-has-verified-phone: ["admin:user:modify"]
  POST /admin/users/update-premium-flags: ["admin:user:modify"]
  POST /admin/users/update-suspicious-activity-flags: ["admin:user:modify"]
  POST /admin/users/verify-email: ["admin:user:modify"]
  GET /admin/voice/diagnostics/objects: ["admin:lookup"]
  GET /admin/voice/diagnostics/raw: ["admin:lookup"]
  POST /admin/voice/regions/create: ["admin:guild:modify"]
  POST /admin/voice/regions/delete: ["admin:guild:modify"]
  POST /admin/voice/regions/get: ["admin:lookup"]
  POST /admin/voice/regions/list: ["admin:lookup"]
  POST /admin/voice/regions/update: ["admin:guild:modify"]
  POST /admin/voice/servers/create: ["admin:guild:modify"]
  POST /admin/voice/servers/delete: ["admin:guild:modify"]
  POST /admin/voice/servers/get: ["admin:lookup"]
  POST /admin/voice/servers/list: ["admin:lookup"]
  POST /admin/voice/servers/update: ["admin:guild:modify"]

  # /applications
  GET /applications/@me: ["oauth_dev:clients:list"]

  # /attachments
  POST /attachments/refresh-urls: ["attachment:refresh_urls"]

  # /auth
  POST /auth/authorize-ip: ["auth:authorize_ip"]
  POST /auth/email-revert: ["auth:email_revert"]
  POST /auth/forgot: ["auth:forgot"]
  DELETE /auth/handoff/:code: ["auth:handoff:cancel"]
  GET /auth/handoff/:code/info: ["auth:handoff:info"]
  GET /auth/handoff/:code/status: ["auth:handoff:status"]
  POST /auth/handoff/:code/status: ["auth:handoff:status"]
  POST /auth/handoff/complete: ["auth:handoff:complete"]
  POST /auth/handoff/initiate: ["auth:handoff:initiate"]
  GET /auth/ip-authorization/poll: ["auth:ip_authorization_poll"]
  POST /auth/ip-authorization/resend: ["auth:ip_authorization_resend"]
  POST /auth/login: ["auth:login"]
  POST /auth/login/mfa/totp: ["auth:login:mfa"]
  POST /auth/login/mfa/webauthn: ["auth:login:mfa"]
  POST /auth/login/mfa/webauthn/authentication-options: ["auth:login:mfa"]
  POST /auth/logout: ["auth:logout"]
  POST /auth/register: ["auth:register"]
  POST /auth/reset: ["auth:reset"]
  GET /auth/reset/:token: ["auth:reset:validate"]
  GET /auth/sessions: ["auth:sessions"]
  POST /auth/sessions/logout: ["auth:sessions:logout"]
  POST /auth/sso/complete: ["auth:sso:complete"]
  POST /auth/sso/start: ["auth:sso:start"]
  GET /auth/sso/status: ["auth:sso:start"]
  POST /auth/username-suggestions: ["auth:register"]
  POST /auth/verify: ["auth:verify"]
  POST /auth/verify/resend: ["auth:verify:resend"]
  POST /auth/webauthn/authenticate: ["auth:webauthn:authenticate"]
  POST /auth/webauthn/authentication-options: ["auth:webauthn:options"]

  # /channels
  DELETE /channels/:channel_id: ["channel:delete::channel_id"]
  GET /channels/:channel_id: ["channel:read::channel_id"]
  PATCH /channels/:channel_id: ["channel:update::channel_id"]
  POST /channels/:channel_id/attachments: ["channel:attachment:upload::channel_id"]
  POST /channels/:channel_id/attachments/complete: ["channel:attachment:upload::channel_id"]
  GET /channels/:channel_id/call: ["channel:call:get::channel_id"]
  PATCH /channels/:channel_id/call: ["channel:call:update::channel_id"]
  POST /channels/:channel_id/call/end: ["channel:call:update::channel_id"]
  POST /channels/:channel_id/call/ring: ["channel:call:ring::channel_id"]
  POST /channels/:channel_id/call/stop-ringing: ["channel:call:stop_ringing::channel_id"]
  GET /channels/:channel_id/invites: ["invite:list::channel_id"]
  POST /channels/:channel_id/invites: ["invite:create::channel_id"]
  GET /channels/:channel_id/messages: ["channel:messages:read::channel_id"]
  POST /channels/:channel_id/messages: ["channel:message:create::channel_id"]
  DELETE /channels/:channel_id/messages/:message_id: ["channel:message:delete::channel_id"]
  GET /channels/:channel_id/messages/:message_id: ["channel:message:read::channel_id"]
  PATCH /channels/:channel_id/messages/:message_id: ["channel:message:update::channel_id"]
  POST /channels/:channel_id/messages/:message_id/ack: ["channel:message:ack::channel_id"]
  DELETE /channels/:channel_id/messages/:message_id/attachments/:attachment_id: ["channel:message:delete::channel_id"]
  POST /channels/:channel_id/messages/:message_id/memes: ["favorite_meme:create:message"]
  DELETE /channels/:channel_id/messages/:message_id/reactions: ["channel:reactions::channel_id"]
  DELETE /channels/:channel_id/messages/:message_id/reactions/:emoji: ["channel:reactions::channel_id"]
  GET /channels/:channel_id/messages/:message_id/reactions/:emoji: ["channel:reactions::channel_id"]
  DELETE /channels/:channel_id/messages/:message_id/reactions/:emoji/:target_id: ["channel:reactions::channel_id"]
  DELETE /channels/:channel_id/messages/:message_id/reactions/:emoji/@me: ["channel:reactions::channel_id"]
  PUT /channels/:channel_id/messages/:message_id/reactions/:emoji/@me: ["channel:reactions::channel_id"]
  GET /channels/:channel_id/messages/:message_id/reactions/:emoji/users: ["channel:reactions::channel_id"]
  DELETE /channels/:channel_id/messages/ack: ["channel:read_state:delete::channel_id"]
  POST /channels/:channel_id/messages/bulk-delete: ["channel:message:bulk_delete::channel_id"]
  POST /channels/:channel_id/messages/bulk-delete-mine: ["channel:message:bulk_delete::channel_id"]
  POST /channels/:channel_id/messages/bulk_delete: ["channel:message:bulk_delete::channel_id"]
  GET /channels/:channel_id/messages/pins: ["channel:pins::channel_id"]
  POST /channels/:channel_id/messages/purge: ["channel:message:purge::channel_id"]
  POST /channels/:channel_id/messages/schedule: ["channel:message:create::channel_id"]
  DELETE /channels/:channel_id/permissions/:overwrite_id: ["channel:update::channel_id"]
  PUT /channels/:channel_id/permissions/:overwrite_id: ["channel:update::channel_id"]
  DELETE /channels/:channel_id/pins/:message_id: ["channel:pins::channel_id"]
  PUT /channels/:channel_id/pins/:message_id: ["channel:pins::channel_id"]
  POST /channels/:channel_id/pins/ack: ["channel:pins::channel_id"]
  DELETE /channels/:channel_id/recipients/:user_id: ["channel:update::channel_id"]
  PUT /channels/:channel_id/recipients/:user_id: ["channel:update::channel_id", "user:group_dm:recipient:add"]
  GET /channels/:channel_id/rtc-regions: ["channel:read::channel_id"]
  GET /channels/:channel_id/slowmode: ["channel:read::channel_id"]
  POST /channels/:channel_id/typing: ["channel:typing::channel_id"]
  GET /channels/:channel_id/webhooks: ["webhook:list::channel_id"]
  POST /channels/:channel_id/webhooks: ["webhook:create::channel_id"]
  POST /channels/messages/bulk: ["channel:messages:bulk_read"]

  # /connections
  GET /connections/bluesky/callback: ["connection:bluesky:callback"]
  GET /connections/bluesky/client-metadata.json: ["connection:bluesky:client_document"]
  GET /connections/bluesky/jwks.json: ["connection:bluesky:client_document"]

  # /discovery
  GET /discovery/categories: ["discovery:categories"]
  GET /discovery/guilds: ["discovery:search"]
  POST /discovery/guilds/:guild_id/join: ["discovery:join"]

  # /dl
  GET /dl/*: []
  HEAD /dl/*: []

  # /donations
  POST /donations/checkout: ["donation:checkout", "donation:checkout:email"]
  GET /donations/manage: ["donation:manage"]
  POST /donations/manage: ["donation:manage"]
  POST /donations/request-link: ["donation:request_link", "donation:request_link:email"]

  # /emojis
  GET /emojis/:emoji_id/metadata: ["guild:emoji:metadata::user_id"]
  GET /emojis/:emoji_id/source: ["guild:emoji:source::user_id"]

  # /experiments
  GET /experiments: ["default"]

  # /gateway
  GET /gateway/bot: ["gateway:bot_info"]

  # /gifs
  GET /gifs/featured: ["gif:featured"]
  POST /gifs/register-share: ["gif:register_share"]
  GET /gifs/search: ["gif:search"]
  GET /gifs/suggest: ["gif:suggest"]
  GET /gifs/trending: ["gif:trending"]

  # /gifts
  GET /gifts/:code: ["gift:get"]
  POST /gifts/:code/redeem: ["gift:redeem"]

  # /guilds
  POST /guilds: ["guild:create"]
  GET /guilds/:guild_id: ["guild:read::guild_id"]
  PATCH /guilds/:guild_id: ["guild:update::guild_id"]
  GET /guilds/:guild_id/audit-logs: ["guild:audit_logs::guild_id"]
  GET /guilds/:guild_id/bans: ["guild:members::guild_id"]
  DELETE /guilds/:guild_id/bans/:user_id: ["guild:member:remove::guild_id"]
  PUT /guilds/:guild_id/bans/:user_id: ["guild:member:remove::guild_id"]
  GET /guilds/:guild_id/channels: ["guild:channels:list::guild_id"]
  PATCH /guilds/:guild_id/channels: ["guild:channel:positions::guild_id"]
  POST /guilds/:guild_id/channels: ["guild:channel:create::guild_id"]
  PATCH /guilds/:guild_id/clone-emoji-disabled: ["guild:update::guild_id"]
  PATCH /guilds/:guild_id/clone-sticker-disabled: ["guild:update::guild_id"]
  POST /guilds/:guild_id/delete: ["guild:delete::guild_id"]
  PATCH /guilds/:guild_id/detached-banner: ["guild:update::guild_id"]
  DELETE /guilds/:guild_id/discovery: ["discovery:apply::guild_id"]
  GET /guilds/:guild_id/discovery: ["discovery:status::guild_id"]
  PATCH /guilds/:guild_id/discovery: ["discovery:apply::guild_id"]
  POST /guilds/:guild_id/discovery: ["discovery:apply::guild_id"]
  GET /guilds/:guild_id/emojis: ["guild:emojis:list::guild_id"]
  POST /guilds/:guild_id/emojis: ["guild:emoji:create::guild_id"]
  DELETE /guilds/:guild_id/emojis/:emoji_id: ["guild:emoji:delete::guild_id", "guild:emoji:delete:daily::guild_id"]
  PATCH /guilds/:guild_id/emojis/:emoji_id: ["guild:emoji:update::guild_id"]
  POST /guilds/:guild_id/emojis/bulk: ["guild:emoji:bulk_create::guild_id"]
  POST /guilds/:guild_id/emojis/clone: ["guild:emoji:clone::guild_id"]
  PATCH /guilds/:guild_id/hide-owner-crown: ["guild:update::guild_id"]
  GET /guilds/:guild_id/invites: ["invite:list::guild_id"]
  PATCH /guilds/:guild_id/invites-disabled: ["guild:update::guild_id"]
  GET /guilds/:guild_id/members: ["guild:members::guild_id"]
  POST /guilds/:guild_id/members-search: ["guild:members::guild_id"]
  DELETE /guilds/:guild_id/members/:user_id: ["guild:member:remove::guild_id"]
  GET /guilds/:guild_id/members/:user_id: ["guild:members::guild_id"]
  PATCH /guilds/:guild_id/members/:user_id: ["guild:member:update::guild_id"]
  DELETE /guilds/:guild_id/members/:user_id/roles/:role_id: ["guild:member:role:remove::guild_id"]
  PUT /guilds/:guild_id/members/:user_id/roles/:role_id: ["guild:member:role:add::guild_id"]
  GET /guilds/:guild_id/members/@me: ["guild:members::guild_id"]
  PATCH /guilds/:guild_id/members/@me: ["guild:member:update::guild_id"]
  GET /guilds/:guild_id/roles: ["guild:role:list::guild_id"]
  PATCH /guilds/:guild_id/roles: ["guild:role:positions::guild_id"]
  POST /guilds/:guild_id/roles: ["guild:role:create::guild_id"]
  DELETE /guilds/:guild_id/roles/:role_id: ["guild:role:delete::guild_id"]
  PATCH /guilds/:guild_id/roles/:role_id: ["guild:role:update::guild_id"]
  DELETE /guilds/:guild_id/roles/hoist-positions: ["guild:role:hoist_positions_reset::guild_id"]
  PATCH /guilds/:guild_id/roles/hoist-positions: ["guild:role:hoist_positions::guild_id"]
  GET /guilds/:guild_id/stickers: ["guild:sticker:list::guild_id"]
  POST /guilds/:guild_id/stickers: ["guild:sticker:create::guild_id"]
  DELETE /guilds/:guild_id/stickers/:sticker_id: ["guild:sticker:delete::guild_id", "guild:sticker:delete:daily::guild_id"]
  PATCH /guilds/:guild_id/stickers/:sticker_id: ["guild:sticker:update::guild_id"]
  POST /guilds/:guild_id/stickers/bulk: ["guild:sticker:bulk_create::guild_id"]
  POST /guilds/:guild_id/stickers/clone: ["guild:sticker:clone::guild_id"]
  PATCH /guilds/:guild_id/text-channel-flexible-names: ["guild:update::guild_id"]
  POST /guilds/:guild_id/transfer-ownership: ["guild:update::guild_id"]
  GET /guilds/:guild_id/vanity-url: ["guild:vanity_url:get::guild_id"]
  PATCH /guilds/:guild_id/vanity-url: ["guild:vanity_url:patch::guild_id"]
  GET /guilds/:guild_id/webhooks: ["webhook:list::guild_id"]

  # /harvest-downloads
  GET /harvest-downloads/:harvestId: ["user:harvest:download_file"]

  # /internal
  POST /internal/rpc: []

  # /invites
  DELETE /invites/:invite_code: ["invite:delete::invite_code"]
  GET /invites/:invite_code: ["invite:read::invite_code"]
  POST /invites/:invite_code: ["invite:accept"]

  # /ip
  GET /ip: ["ip:geo_lookup"]

  # /klipy
  GET /klipy/featured: ["gif:featured"]
  POST /klipy/register-share: ["gif:register_share"]
  GET /klipy/search: ["gif:search"]
  GET /klipy/suggest: ["gif:suggest"]
  GET /klipy/trending-gifs: ["gif:trending"]

  # /oauth2
  GET /oauth2/@me: ["oauth:introspect"]
  GET /oauth2/@me/authorizations: ["oauth_dev:clients:list"]
  DELETE /oauth2/@me/authorizations/:applicationId: ["oauth:introspect"]
  POST /oauth2/@me/authorizations/revoke: ["oauth:introspect"]
  POST /oauth2/applications: ["oauth_dev:clients:create"]
  DELETE /oauth2/applications/:id: ["oauth_dev:clients:delete::client_id"]
  GET /oauth2/applications/:id: ["oauth_dev:clients:list"]
  PATCH /oauth2/applications/:id: ["oauth_dev:clients:update::client_id"]
  PATCH /oauth2/applications/:id/bot: ["oauth_dev:clients:update::client_id"]
  POST /oauth2/applications/:id/bot/reset-token: ["oauth_dev:clients:rotate_secret::client_id"]
  POST /oauth2/applications/:id/client-secret/reset: ["oauth_dev:clients:rotate_secret::client_id"]
  GET /oauth2/applications/:id/public: ["oauth_dev:clients:list"]
  GET /oauth2/applications/@me: ["oauth_dev:clients:list"]
  GET /oauth2/authorize: ["oauth:authorize"]
  POST /oauth2/authorize/consent: ["oauth:authorize"]
  POST /oauth2/introspect: ["oauth:introspect"]
  POST /oauth2/token: ["oauth:token"]
  POST /oauth2/token/revoke: ["oauth:introspect"]
  GET /oauth2/userinfo: ["oauth:introspect"]

  # /openapi.json
  GET /openapi.json: ["instance:info"]

  # /premium
  POST /premium/cancel-pending-subscription-change: ["stripe:subscription:change"]
  POST /premium/cancel-subscription: ["stripe:subscription:cancel"]
  POST /premium/change-subscription: ["stripe:subscription:change"]
  GET /premium/current-subscription-price: ["stripe:subscription:current_price"]
  POST /premium/customer-portal: ["stripe:customer_portal"]
  POST /premium/grace/end: ["stripe:premium:grace:end"]
  PATCH /premium/perks-disabled: ["stripe:premium:perks_disabled"]
  GET /premium/price-ids: ["stripe:price:ids"]
  POST /premium/reactivate-subscription: ["stripe:subscription:reactivate"]
  GET /premium/refund-eligibility: ["stripe:refund:eligibility"]
  POST /premium/refund-latest: ["stripe:refund:latest"]
  GET /premium/state: ["stripe:premium:state"]
  POST /premium/visionary/rejoin: ["stripe:visionary:rejoin"]

  # /read-states
  POST /read-states/ack: ["read_state:ack_bulk"]
  POST /read-states/ack-bulk: ["read_state:ack_bulk"]

  # /reports
  POST /reports/dsa: ["dsa:report:create"]
  POST /reports/dsa/email/send: ["dsa:report:email:send"]
  POST /reports/dsa/email/verify: ["dsa:report:email:verify"]
  POST /reports/guild: ["report:create"]
  POST /reports/message: ["report:create"]
  POST /reports/user: ["report:create"]

  # /search
  POST /search/messages: ["search:messages"]

  # /stickers
  GET /stickers/:sticker_id/metadata: ["guild:sticker:metadata::user_id"]
  GET /stickers/:sticker_id/source: ["guild:sticker:source::user_id"]

  # /streams
  DELETE /streams/:stream_key/preview: ["channel:stream:preview:delete::stream_key"]
  GET /streams/:stream_key/preview: ["channel:stream:preview:get::stream_key"]
  POST /streams/:stream_key/preview: ["channel:stream:preview:post::stream_key"]
  POST /streams/:stream_key/preview/upload-url: ["channel:stream:preview:upload_url::stream_key"]
  PATCH /streams/:stream_key/stream: ["channel:stream:update::stream_key"]

  # /stripe
  POST /stripe/checkout/gift: ["stripe:checkout:gift"]
  POST /stripe/checkout/subscription: ["stripe:checkout:subscription"]
  POST /stripe/checkout/subscription/preapproval: ["stripe:checkout:subscription:preapproval"]
  POST /stripe/checkout/subscription/preapproval/continue: ["stripe:checkout:subscription:preapproval:continue"]
  POST /stripe/webhook: ["stripe:webhook"]

  # /tenor
  GET /tenor/featured: ["gif:featured"]
  POST /tenor/register-share: ["gif:register_share"]
  GET /tenor/search: ["gif:search"]
  GET /tenor/suggest: ["gif:suggest"]
  GET /tenor/trending-gifs: ["gif:trending"]

  # /unfurl
  POST /unfurl: ["unfurl:debug"]

  # /users
  GET /users/:target_id/profile: ["user:profile::target_id"]
  GET /users/:user_id: ["user:read::user_id"]
  GET /users/@me: ["user:settings:get"]
  PATCH /users/@me: ["user:update"]
  POST /users/@me/age-verification: ["age_verification"]
  GET /users/@me/applications: ["oauth_dev:clients:list"]
  DELETE /users/@me/authorized-ips: ["user:authorized_ips:forget"]
  GET /users/@me/channels: ["user:channels"]
  POST /users/@me/channels: ["user:channels", "user:group_dm:create?group"]
  DELETE /users/@me/channels/:channel_id/pin: ["user:channels"]
  PUT /users/@me/channels/:channel_id/pin: ["user:channels"]
  POST /users/@me/channels/messages/preload: ["user:preload_messages"]
  GET /users/@me/connections: ["connection:list"]
  POST /users/@me/connections: ["connection:create"]
  DELETE /users/@me/connections/:type/:connection_id: ["connection:delete"]
  PATCH /users/@me/connections/:type/:connection_id: ["connection:update"]
  POST /users/@me/connections/bluesky/authorize: ["connection:create"]
  PATCH /users/@me/connections/reorder: ["connection:update"]
  POST /users/@me/connections/verify: ["connection:verify_and_create"]
  POST /users/@me/delete: ["user:account:delete"]
  POST /users/@me/disable: ["user:account:disable"]
  POST /users/@me/email-change/apply: ["user:email_change:apply"]
  POST /users/@me/email-change/bounced/request-new: ["user:email_change:bounced:request_new"]
  POST /users/@me/email-change/bounced/resend-new: ["user:email_change:bounced:resend_new"]
  POST /users/@me/email-change/bounced/verify-new: ["user:email_change:bounced:verify_new"]
  POST /users/@me/email-change/request-new: ["user:email_change:request_new"]
  POST /users/@me/email-change/resend-new: ["user:email_change:resend_new"]
  POST /users/@me/email-change/resend-original: ["user:email_change:resend_original"]
  POST /users/@me/email-change/start: ["user:email_change:start"]
  POST /users/@me/email-change/verify-new: ["user:email_change:verify_new"]
  POST /users/@me/email-change/verify-original: ["user:email_change:verify_original"]
  PUT /users/@me/entrance-sound-selections: ["user:entrance_sound:mutate"]
  GET /users/@me/entrance-sounds: ["user:entrance_sound:list"]
  POST /users/@me/entrance-sounds: ["user:entrance_sound:upload"]
  DELETE /users/@me/entrance-sounds/:sound_id: ["user:entrance_sound:mutate"]
  PATCH /users/@me/entrance-sounds/:sound_id: ["user:entrance_sound:mutate"]
  POST /users/@me/favorite-gifs/resolve: ["favorite_gif:resolve"]
  GET /users/@me/gifts: ["gifts:list"]
  GET /users/@me/guilds: ["guild:list"]
  DELETE /users/@me/guilds/:guild_id: ["guild:leave::guild_id"]
  POST /users/@me/guilds/:guild_id/messages/bulk-delete-mine: ["guild:leave::guild_id"]
  PATCH /users/@me/guilds/:guild_id/settings: ["user:guild_settings:update"]
  PATCH /users/@me/guilds/@me/settings: ["user:guild_settings:update"]
  POST /users/@me/harvest: ["user:data:harvest"]
  GET /users/@me/harvest/:harvestId: ["user:harvest:status"]
  GET /users/@me/harvest/:harvestId/download: ["user:harvest:download"]
  POST /users/@me/harvest/filtered: ["user:data:harvest"]
  GET /users/@me/harvest/latest: ["user:harvest:latest"]
  GET /users/@me/memes: ["favorite_meme:list"]
  POST /users/@me/memes: ["favorite_meme:create:url"]
  DELETE /users/@me/memes/:meme_id: ["favorite_meme:delete"]
  GET /users/@me/memes/:meme_id: ["favorite_meme:get"]
  PATCH /users/@me/memes/:meme_id: ["favorite_meme:update"]
  GET /users/@me/mentions: ["user:mentions:read"]
  DELETE /users/@me/mentions/:message_id: ["user:mentions:delete"]
  POST /users/@me/mentions/read: ["user:mentions:delete"]
  POST /users/@me/messages/bulk-delete-mine: ["user:messages:bulk_delete_mine_filtered"]
  DELETE /users/@me/messages/delete: ["user:messages:bulk_delete"]
  POST /users/@me/messages/delete: ["user:messages:bulk_delete"]
  POST /users/@me/mfa/backup-codes: ["user:mfa:backup_codes"]
  POST /users/@me/mfa/backup-codes/challenge: ["user:mfa:backup_codes_challenge:start"]
  POST /users/@me/mfa/backup-codes/challenge/regenerate: ["user:mfa:backup_codes_challenge:regenerate"]
  POST /users/@me/mfa/backup-codes/challenge/resend: ["user:mfa:backup_codes_challenge:resend"]
  POST /users/@me/mfa/backup-codes/challenge/verify: ["user:mfa:backup_codes_challenge:verify"]
  POST /users/@me/mfa/totp/disable: ["user:mfa:totp:disable"]
  POST /users/@me/mfa/totp/enable: ["user:mfa:totp:enable"]
  GET /users/@me/mfa/webauthn/credentials: ["mfa:webauthn:list"]
  POST /users/@me/mfa/webauthn/credentials: ["mfa:webauthn:register"]
  DELETE /users/@me/mfa/webauthn/credentials/:credential_id: ["mfa:webauthn:delete"]
  PATCH /users/@me/mfa/webauthn/credentials/:credential_id: ["mfa:webauthn:update"]
  POST /users/@me/mfa/webauthn/credentials/registration-options: ["mfa:webauthn:registration_options"]
  PUT /users/@me/mfa/webauthn/two-factor: ["mfa:webauthn:two_factor"]
  GET /users/@me/mobile-devices: ["user:push:list"]
  POST /users/@me/mobile-devices: ["user:push:subscribe"]
  DELETE /users/@me/mobile-devices/:device_id: ["user:push:unsubscribe"]
  POST /users/@me/mobile-devices/unregister: ["user:push:unsubscribe"]
  GET /users/@me/notes: ["user:notes:read"]
  GET /users/@me/notes/:target_id: ["user:notes:read"]
  PUT /users/@me/notes/:target_id: ["user:notes:write"]
  POST /users/@me/password-change/complete: ["user:password_change:complete"]
  POST /users/@me/password-change/resend: ["user:password_change:resend"]
  POST /users/@me/password-change/start: ["user:password_change:start"]
  POST /users/@me/password-change/verify: ["user:password_change:verify"]
  POST /users/@me/phone/inbound-challenge: ["phone:send_verification"]
  POST /users/@me/phone/send-verification: ["phone:send_verification"]
  POST /users/@me/phone/verify: ["phone:verify_code"]
  POST /users/@me/preload-messages: ["user:preload_messages"]
  POST /users/@me/premium/reset: ["user:update"]
  POST /users/@me/push/rotate: ["user:push:subscribe"]
  POST /users/@me/push/subscribe: ["user:push:subscribe"]
  GET /users/@me/push/subscriptions: ["user:push:list"]
  DELETE /users/@me/push/subscriptions/:subscription_id: ["user:push:unsubscribe"]
  GET /users/@me/relationships: ["user:relationships:list"]
  POST /users/@me/relationships: ["user:friend_request:send"]
  DELETE /users/@me/relationships/:user_id: ["user:relationship:delete"]
  PATCH /users/@me/relationships/:user_id: ["user:relationship:update"]
  POST /users/@me/relationships/:user_id: ["user:friend_request:send"]
  PUT /users/@me/relationships/:user_id: ["user:friend_request:accept"]
  POST /users/@me/relationships/bulk-ignore: ["user:friend_request:bulk_ignore"]
  GET /users/@me/required-actions/phone-gate-escape: ["user:phone_gate_escape:preview"]
  POST /users/@me/required-actions/phone-gate-escape: ["user:phone_gate_escape:execute"]
  GET /users/@me/saved-messages: ["user:saved_messages:read"]
  POST /users/@me/saved-messages: ["user:saved_messages:write"]
  DELETE /users/@me/saved-messages/:message_id: ["user:saved_messages:write"]
  GET /users/@me/scheduled-messages: ["user:saved_messages:read"]
  DELETE /users/@me/scheduled-messages/:scheduled_message_id: ["user:saved_messages:write"]
  GET /users/@me/scheduled-messages/:scheduled_message_id: ["user:saved_messages:read"]
  PATCH /users/@me/scheduled-messages/:scheduled_message_id: ["user:saved_messages:write"]
  GET /users/@me/settings: ["user:settings:get"]
  PATCH /users/@me/settings: ["user:settings:update"]
  PUT /users/@me/settings/voice-activity-sharing: ["user:settings:update"]
  GET /users/@me/sudo/mfa-methods: ["sudo:mfa:methods"]
  POST /users/@me/sudo/webauthn/authentication-options: ["sudo:webauthn:options"]
  POST /users/@me/terms-acceptance: ["user:update"]
  POST /users/@me/themes: ["theme:share:create"]
  GET /users/check-tag: ["user:check_tag"]

  # /voice
  POST /voice/channels/:channel_id/entrance-sound: ["voice:entrance_sound:play::user_id::channel_id"]

  # /webhooks
  DELETE /webhooks/:webhook_id: ["webhook:delete::webhook_id"]
  GET /webhooks/:webhook_id: ["webhook:read::webhook_id"]
  PATCH /webhooks/:webhook_id: ["webhook:update::webhook_id"]
  DELETE /webhooks/:webhook_id/:token: ["webhook:delete::webhook_id"]
  GET /webhooks/:webhook_id/:token: ["webhook:read::webhook_id"]
  PATCH /webhooks/:webhook_id/:token: ["webhook:update::webhook_id"]
  POST /webhooks/:webhook_id/:token: ["webhook:execute::webhook_id"]
  POST /webhooks/:webhook_id/:token/github: ["webhook:github::webhook_id"]
  POST /webhooks/:webhook_id/:token/instatus: ["webhook:instatus::webhook_id"]
  DELETE /webhooks/:webhook_id/:token/messages/:message_id: ["webhook:message_delete::webhook_id"]
  GET /webhooks/:webhook_id/:token/messages/:message_id: ["webhook:message_get::webhook_id"]
  PATCH /webhooks/:webhook_id/:token/messages/:message_id: ["webhook:message_edit::webhook_id"]
  POST /webhooks/:webhook_id/:token/slack: ["webhook:execute::webhook_id"]
  POST /webhooks/livekit: []
  POST /webhooks/sweego: []
  POST /webhooks/twilio/sms: []

allowances:
  login_password:
    email: {kind: bucket, key: email, limit: 5, window: 15m, off_with: disable_rate_limits}
    ip: {kind: bucket, key: ip64, limit: 10, window: 30m, off_with: disable_rate_limits}
  register:
    email: {kind: bucket, key: email, limit: 3, window: 15m, optional: true, off_with: relax_registration_rate_limits}
    ip: {kind: bucket, key: ip64, limit: 3, window: 1h, off_with: relax_registration_rate_limits}
    subnet: {kind: bucket, key: subnet, limit: 15, window: 1h, off_with: relax_registration_rate_limits, notes: "/24 in IPv4, /48 in IPv6"}
  resend_email_verification:
    email: {kind: bucket, key: email, limit: 3, window: 15m, notes: "the account's stored address"}
  request_password_recovery:
    ip: {kind: bucket, key: ip64, limit: 20, window: 30m}
    email: {kind: bucket, key: email, limit: 5, window: 30m}
  start_email_change:
    account: {kind: "bucket:email_change_original", key: account, limit: 3, window: 15m, notes: "shares its counter with resend_original_email_code"}
    ticket: {kind: "cooldown_start:original_send", key: ticket, window: 30s, optional: true, notes: "optional ticket: starts its cooldown, never refuses"}
  resend_original_email_code:
    ticket: {kind: "cooldown:original_send", key: ticket, window: 30s, notes: "counted from the previous send on the ticket"}
    account: {kind: "bucket:email_change_original", key: account, limit: 3, window: 15m}
  request_new_email:
    ticket: {kind: "cooldown:new_send", key: ticket, window: 30s, notes: "counted from the previous send on the ticket"}
    account: {kind: "bucket:email_change_new", key: account, limit: 5, window: 15m, notes: "one counter for the four operations"}
  resend_new_email_code:
    ticket: {kind: "cooldown:new_send", key: ticket, window: 30s, notes: "counted from the previous send on the ticket"}
    account: {kind: "bucket:email_change_new", key: account, limit: 5, window: 15m, notes: "one counter for the four operations"}
  request_bounced_email_recovery:
    ticket: {kind: "cooldown:new_send", key: ticket, window: 30s, notes: "counted from the previous send on the ticket"}
    account: {kind: "bucket:email_change_new", key: account, limit: 5, window: 15m, notes: "one counter for the four operations"}
  resend_bounced_email_recovery:
    ticket: {kind: "cooldown:new_send", key: ticket, window: 30s, notes: "counted from the previous send on the ticket"}
    account: {kind: "bucket:email_change_new", key: account, limit: 5, window: 15m, notes: "one counter for the four operations"}
  start_password_change:
    account: {kind: bucket, key: account, limit: 3, window: 15m}
    ticket: {kind: "cooldown_start:password_send", key: ticket, window: 30s, optional: true, notes: "optional ticket: starts its cooldown, never refuses"}
  resend_password_change_code:
    ticket: {kind: "cooldown:password_send", key: ticket, window: 30s, notes: "counted from the previous send on the ticket"}
    account: {kind: bucket, key: account, limit: 3, window: 15m}
  report_message:
    reporter: {kind: "bucket:report", key: reporter, limit: 5, window: 1h, notes: "reporter = account, or verified e-mail; one counter for the four operations"}
    channel: {kind: bucket, key: [reporter, channel], limit: 3, window: 1h}
    message: {kind: bucket, key: message, limit: 20, window: 1h, notes: "across all reporters"}
    guild: {kind: bucket, key: [reporter, guild], limit: 4, window: 1h, optional: true}
  report_user:
    reporter: {kind: "bucket:report", key: reporter, limit: 5, window: 1h, notes: "reporter = account, or verified e-mail; one counter for the four operations"}
  report_guild:
    reporter: {kind: "bucket:report", key: reporter, limit: 5, window: 1h, notes: "reporter = account, or verified e-mail; one counter for the four operations"}
  create_dsa_report:
    reporter: {kind: "bucket:report", key: reporter, limit: 5, window: 1h, notes: "reporter = account, or verified e-mail; one counter for the four operations"}
  send_phone_verification:
    provider_account: {kind: imposed, key: account, code: PHONE_RATE_LIMIT_EXCEEDED, notes: "only after impose; checked first"}
    provider_phone: {kind: imposed, key: phone, code: PHONE_RATE_LIMIT_EXCEEDED, scope: shared, notes: "only after impose; checked first"}
    account: {kind: bucket, key: account, limit: 3, window: 6h, code: PHONE_RATE_LIMIT_EXCEEDED}
    phone: {kind: bucket, key: phone, limit: 3, window: 5d, code: PHONE_RATE_LIMIT_EXCEEDED, scope: shared, notes: "five days"}
  resend_ip_authorization:
    used: {kind: quota, key: ticket, limit: 1, window: 15m, shape: 400_root, code: IP_AUTHORIZATION_RESEND_LIMIT_EXCEEDED, notes: "never replenished; checked before the cooldown; spent only when the resend is accepted"}
    issued: {kind: after_issue, key: ticket, window: 30s, shape: 429_resend, code: IP_AUTHORIZATION_RESEND_COOLDOWN, notes: "from issue; ticket lives 15m"}
  change_username:
    tag: {kind: "bucket:tag", key: account, limit: 5, window: 3h, shape: 400_form, code: USERNAME_CHANGED_TOO_MANY_TIMES, path: username, other_path: discriminator, wait_unit: minutes, counts: changed, notes: "a bot account has its own"}
  change_bot_username:
    tag: {kind: "bucket:tag", key: account, limit: 5, window: 3h, shape: 400_form, code: USERNAME_CHANGED_TOO_MANY_TIMES, path: username, wait_unit: minutes, counts: changed, notes: "account = the bot's account, not its owner's; the same counter as change_username of that account"}
  change_bio:
    bio: {kind: bucket, key: account, limit: 25, window: 30m, shape: 400_form, code: BIO_CHANGED_TOO_MANY_TIMES, path: bio, wait_unit: minutes, counts: changed}
  change_pronouns:
    pronouns: {kind: bucket, key: account, limit: 25, window: 30m, shape: 400_form, code: PRONOUNS_CHANGED_TOO_MANY_TIMES, path: pronouns, wait_unit: minutes, counts: changed}
  change_accent_color:
    accent_color: {kind: bucket, key: account, limit: 25, window: 30m, shape: 400_form, code: ACCENT_COLOR_CHANGED_TOO_MANY_TIMES, path: accent_color, wait_unit: minutes, counts: changed}
  change_avatar:
    avatar: {kind: bucket, key: account, limit: 25, window: 30m, shape: 400_form, code: AVATAR_CHANGED_TOO_MANY_TIMES, path: avatar, wait_unit: minutes, notes: "any avatar that is not null"}
  change_banner:
    banner: {kind: bucket, key: account, limit: 25, window: 30m, shape: 400_form, code: BANNER_CHANGED_TOO_MANY_TIMES, path: banner, wait_unit: minutes, notes: "any value that passes the entitlement check"}
  change_guild_avatar:
    avatar: {kind: bucket, key: [guild, account], limit: 25, window: 30m, shape: 400_form, code: AVATAR_CHANGED_TOO_MANY_TIMES, path: avatar, wait_unit: minutes, notes: "whenever sent"}
  change_guild_banner:
    banner: {kind: bucket, key: [guild, account], limit: 25, window: 30m, shape: 400_form, code: BANNER_CHANGED_TOO_MANY_TIMES, path: banner, wait_unit: minutes, notes: "whenever sent"}
  change_guild_bio:
    bio: {kind: bucket, key: [guild, account], limit: 25, window: 30m, shape: 400_form, code: BIO_CHANGED_TOO_MANY_TIMES, path: bio, wait_unit: minutes, counts: changed}
  change_guild_pronouns:
    pronouns: {kind: bucket, key: [guild, account], limit: 25, window: 30m, shape: 400_form, code: PRONOUNS_CHANGED_TOO_MANY_TIMES, path: pronouns, wait_unit: minutes, counts: changed}
  change_guild_accent_color:
    accent_color: {kind: bucket, key: [guild, account], limit: 25, window: 30m, shape: 400_form, code: ACCENT_COLOR_CHANGED_TOO_MANY_TIMES, path: accent_color, wait_unit: minutes, counts: changed}
  change_voice_activity_sharing:
    default: {kind: cooldown, key: account, window: 1d, shape: 400_form, code: VOICE_ACTIVITY_SHARING_ON_COOLDOWN, path: share_voice_activity, wait_unit: seconds}
  complete_login_totp:
    account: {kind: "bucket:mfa_login", key: account, limit: 10, window: 15m, shape: 400_form, code: INVALID_CODE, path: code, wait_unit: none, cleared_by_succeed: true}
    ticket: {kind: "bucket:mfa_ticket", key: ticket, limit: 5, window: 5m, shape: 400_form, code: INVALID_CODE, path: code, wait_unit: none, cleared_by_succeed: true, effect: destroy_mfa_ticket}
  complete_login_webauthn:
    account: {kind: "bucket:mfa_login", key: account, limit: 10, window: 15m, shape: 400_form, code: INVALID_CODE, path: ticket, wait_unit: none, cleared_by_succeed: true}
    ticket: {kind: "bucket:mfa_ticket", key: ticket, limit: 5, window: 5m, shape: 400_form, code: INVALID_CODE, path: ticket, wait_unit: none, cleared_by_succeed: true, effect: destroy_mfa_ticket}
  sudo_totp:
    account: {kind: bucket, key: account, limit: 10, window: 15m, shape: 400_form, code: INVALID_MFA_CODE, path: mfa_code, wait_unit: none, cleared_by_succeed: true}
  get_desktop_handoff:
    failures: {kind: "lockout:desktop_handoff", key: ip, limit: 5, window: 15m, shape: 400_root, code: INVALID_HANDOFF_CODE, notes: "from the most recent fail; shared by the two operations"}
    lookups: {kind: quota, key: code, limit: 3, window: 5m, shape: 400_root, code: INVALID_HANDOFF_CODE, notes: "three successful look-ups for a code"}
  complete_desktop_handoff:
    failures: {kind: "lockout:desktop_handoff", key: ip, limit: 5, window: 15m, shape: 400_root, code: INVALID_HANDOFF_CODE, notes: "from the most recent fail; shared by the two operations"}
  refund_latest_purchase:
    account: {kind: cooldown, key: account, window: 30d, shape: 403_root, code: STRIPE_REFUND_COOLDOWN_ACTIVE, notes: "30 days"}
  send_message:
    slowmode: {kind: cooldown, key: [channel, account], window: interval, shape: 400_slowmode, code: SLOWMODE_RATE_LIMITED, notes: "window = the channel's rate_limit_per_user, given with each call"}
