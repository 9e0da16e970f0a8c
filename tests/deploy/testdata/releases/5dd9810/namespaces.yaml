# A folder of policies, one of which limits a gateway.
policies: {shop: "version: 1", blog: "version: 1"}
envoyGateway: {enabled: true, gateway: public, policy: shop}
