# The services of a standby; see docs/operate/standby.md. Apply each at its own site, by its label:
#
#   kubectl apply -f standby.yaml -l site=primary
#   kubectl apply -f standby.yaml -l site=standby
#
# The secret kvstore-standby has the standby's ca.crt and token, and kvstore-primary has those of the primary. At the
# primary's site, set KVCTL_SEEDS to addresses at which all stores of the standby are reachable.
apiVersion: apps/v1
kind: Deployment
metadata: { name: kvstore-standby-send, labels: { site: primary } }
spec:
  replicas: 1
  # Two processes would keep taking over from each other.
  strategy: { type: Recreate }
  selector: { matchLabels: { app: kvstore-standby-send } }
  template:
    metadata: { labels: { app: kvstore-standby-send } }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: { runAsNonRoot: true, seccompProfile: { type: RuntimeDefault } }
      containers:
        - name: send
          image: kvstore:0.6.0
          command: [kvctl, standby, send]
          args:
            - --primary=kvstore.$(NAMESPACE).svc:7400
            - --primary-ca=/etc/kvstore/primary/ca.crt
            - --primary-token-file=/etc/kvstore/primary/token
          env:
            - { name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: KVCTL_SEEDS, value: "standby.example.com:7400" }
            - { name: KVCTL_CA, value: /etc/kvstore/standby/ca.crt }
            - { name: KVCTL_TOKEN_FILE, value: /etc/kvstore/standby/token }
          resources:
            requests: { cpu: 500m, memory: 512Mi }
            limits: { memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: standby, mountPath: /etc/kvstore/standby, readOnly: true }
            - { name: primary, mountPath: /etc/kvstore/primary, readOnly: true }
      volumes:
        - { name: standby, secret: { secretName: kvstore-standby } }
        - { name: primary, secret: { secretName: kvstore-primary } }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: kvstore-standby-apply, labels: { site: standby } }
spec:
  replicas: 1
  strategy: { type: Recreate }
  selector: { matchLabels: { app: kvstore-standby-apply } }
  template:
    metadata: { labels: { app: kvstore-standby-apply } }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: { runAsNonRoot: true, seccompProfile: { type: RuntimeDefault } }
      containers:
        - name: apply
          image: kvstore:0.6.0
          command: [kvctl, standby, apply]
          env:
            - { name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: KVCTL_SEEDS, value: "kvstore.$(NAMESPACE).svc:7400" }
            - { name: KVCTL_CA, value: /etc/kvstore/standby/ca.crt }
            - { name: KVCTL_TOKEN_FILE, value: /etc/kvstore/standby/token }
          resources:
            requests: { cpu: 500m, memory: 512Mi }
            limits: { memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: standby, mountPath: /etc/kvstore/standby, readOnly: true }
      volumes:
        - { name: standby, secret: { secretName: kvstore-standby } }
