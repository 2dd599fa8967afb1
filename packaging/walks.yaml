# Random walks through a model over many machines. Each pod has its number as its seed, and a walk that violates a property is
# kept on the volume. Put the name of your image where it says `image: synod`, choose the model and its bounds, how many shares
# there are (`completions`), how many run at a time (`parallelism`), and how many walks each takes (`--walks`):
#   kubectl apply --namespace synod --filename packaging/walks.yaml
#   kubectl wait --namespace synod --for=condition=Complete --timeout=24h job/synod-walks
#   kubectl logs --namespace synod --selector job-name=synod-walks --tail=30
# The Job fails if any share found something. Copy the file from the volume, and replay it: synod explore --artefact FILE
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: synod-walks
  labels: { app: synod-walks }
spec:
  # Pods of several nodes write there. On a cluster of one node ReadWriteOnce does.
  accessModes: [ReadWriteMany]
  resources:
    requests: { storage: 1Gi }
---
apiVersion: batch/v1
kind: Job
metadata:
  name: synod-walks
  labels: { app: synod-walks }
spec:
  completionMode: Indexed
  completions: 100
  parallelism: 10
  # A share begins anew when its machine is lost, but not when it has found something or lacks memory: the same seed does the same.
  backoffLimitPerIndex: 3
  podFailurePolicy:
    rules:
      - action: Ignore
        onPodConditions: [{ type: DisruptionTarget }]
      - action: FailIndex
        onExitCodes: { containerName: explore, operator: In, values: [1, 2, 3] }
  template:
    metadata:
      labels: { app: synod-walks }
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: explore
          image: synod
          workingDir: /artefacts
          args:
            - explore
            - raft
            - --terms=3
            - --crashes=1
            - --order=random
            - --seed=$(JOB_COMPLETION_INDEX)
            - --walks=10000
            - --artefact=synod-explore-raft-$(JOB_COMPLETION_INDEX).json
          env:
            - name: JOB_COMPLETION_INDEX
              valueFrom:
                fieldRef: { fieldPath: "metadata.annotations['batch.kubernetes.io/job-completion-index']" }
          resources:
            requests: { cpu: '1', memory: 1Gi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: artefacts, mountPath: /artefacts }
      volumes:
        - name: artefacts
          persistentVolumeClaim: { claimName: synod-walks }
