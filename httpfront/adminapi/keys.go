package adminapi

// KeyHashRequest is the request of POST /v1/key-hash.
type KeyHashRequest struct {
	Key string `json:"key"`
}

// KeyHash is the answer of POST /v1/key-hash.
type KeyHash struct {
	Hash string `json:"hash"` // Hash is the value of params.key for the key.
}
