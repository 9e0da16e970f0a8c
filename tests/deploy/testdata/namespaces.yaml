policies:
  shop: |
    version: 1
    routes: {"*": []}
  my_blog-2: |
    version: 1
envoyGateway: {enabled: true, gateway: public, policy: shop}
