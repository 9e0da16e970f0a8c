# In the style of GitLab.com.
version: 1
buckets:
  user:    {limit: 2000, window: 1m, key: [account], optional: true}
  public:  {limit: 500, window: 1m, key: [anonymous]}
  address: {limit: 2000, window: 1m, key: [ip64]}
  raw:     {limit: 300, window: 1m, key: [params.project, params.commit, params.file]}
  clones:  {limit: 60, hold: 5m, key: [params.group, params.repository]}
routes:
  GET /projects/:project/repository/files/:file/raw: [user, public, address, raw]
  POST /:group/:repository/git-upload-pack: [address, clones]
  "*": [user, public, address]
response:
  headers:
    RateLimit-Limit: "{limit}"
    RateLimit-Remaining: "{remaining}"
  refusal:
    headers: {RateLimit-ResetTime: "{reset_http}"}
    body: {message: Retry later}
