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
            - {name: WEIR_POLICY, value: /etc/weir/policy/}
      volumes:
        - name: policy
          configMap: {name: weir-policies}
