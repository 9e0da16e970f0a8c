apiVersion: v1
kind: Service
metadata:
  name: weir
spec:
  ports:
    - {name: grpc, port: 8082, targetPort: grpc} # Istio reads the protocol from the name
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: weir
spec:
  template:
    spec:
      containers:
        - name: weir
          env:
            - {name: WEIR_ENVOY, value: ":8082"}
            - {name: WEIR_ENVOY_CONFIG, value: /etc/weir/envoy/}
            # - {name: WEIR_ENVOY_NO_TOKEN, value: "true"} # for Contour, which cannot send one
          ports:
            - {name: grpc, containerPort: 8082}
          volumeMounts:
            - {name: envoy, mountPath: /etc/weir/envoy, readOnly: true}
      volumes:
        - name: envoy
          configMap: {name: weir-envoy}
