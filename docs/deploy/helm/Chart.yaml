apiVersion: v2
name: weir
description: A distributed rate limiter for APIs, with rate limits, calendar quotas and concurrency limits
type: application
version: 0.0.0 # scripts/release sets the version, and appVersion as the default of image.tag
kubeVersion: ">=1.27.0-0"
