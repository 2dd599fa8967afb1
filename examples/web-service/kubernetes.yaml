# Three replicas behind the Service `notes`. Set `image`, create the secret once, and apply this file:
#   kubectl create secret generic notes --from-literal=members="$(openssl rand -hex 32)" --from-literal=create="$(date +%F)"
#   kubectl apply --filename=kubernetes.yaml
# To grow the cluster, raise `replicas`, add the new pods to MEMBERS, and apply the file again.

apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: notes
spec:
  replicas: 3
  serviceName: notes-peers
  # No pod is ready before its peers run, so all must start together. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: notes }
  template:
    metadata:
      labels: { app: notes }
    spec:
      # Longer than DRAIN_SECONDS plus a call's timeout of 30 seconds, with time left to close the database.
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      # One pod per node, so that a node's failure leaves a quorum. Remove this to try the file on a single node.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app: notes }
      containers:
        - name: notes
          image: notes:1
          env:
            # A pod's host name is its name in this list.
            - name: MEMBERS
              value: >-
                notes-0=notes-0.notes-peers:7000,
                notes-1=notes-1.notes-peers:7000,
                notes-2=notes-2.notes-peers:7000
            - name: SYNOD_SECRET
              valueFrom:
                secretKeyRef: { name: notes, key: members }
            # The date of the first start. Pods that start without their volumes on a later day form no empty cluster.
            - name: SYNOD_CREATE
              valueFrom:
                secretKeyRef: { name: notes, key: create, optional: true }
            # A terminating pod gets new connections until every node has updated its routes.
            - name: DRAIN_SECONDS
              value: '5'
          ports:
            - { name: http, containerPort: 8000 }
            - { name: peer, containerPort: 7000 }
            - { name: admin, containerPort: 7100 }
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 2
            timeoutSeconds: 5
          # A migration blocks the process, so allow more time than the longest one takes.
          livenessProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 12
          resources:
            requests: { cpu: 100m, memory: 256Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 1Gi }
---
# Gives each pod its DNS name. The members must find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: notes-peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: notes }
  ports:
    - { name: peer, port: 7000, targetPort: peer }
---
# Sends requests to the pods that are ready.
apiVersion: v1
kind: Service
metadata:
  name: notes
spec:
  selector: { app: notes }
  ports:
    - { name: http, port: 80, targetPort: http }
---
# Lets `kubectl drain` evict only one pod at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: notes
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: notes }
