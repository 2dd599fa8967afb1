// The fields of Kubernetes objects that the stand-ins use.

export type Labels = Readonly<Record<string, string>>

export interface ApiObject {
  readonly metadata: {
    readonly name: string
    readonly namespace?: string
    readonly uid: string
    readonly labels?: Labels
    readonly deletionTimestamp?: string
    readonly deletionGracePeriodSeconds?: number
  }
}

export interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string }
  /** The API server fills in the default, 3. */
  readonly failureThreshold: number
}

export interface Variable {
  readonly name: string
  readonly value?: string
  readonly valueFrom?: {
    readonly fieldRef?: { readonly fieldPath: string }
    readonly configMapKeyRef?: { readonly name: string; readonly key: string }
    readonly secretKeyRef?: { readonly name: string; readonly key: string }
  }
}

export interface Container {
  readonly name: string
  readonly image: string
  readonly command?: readonly string[]
  readonly args?: readonly string[]
  readonly env?: readonly Variable[]
  readonly ports?: readonly { readonly name: string; readonly containerPort: number }[]
  readonly volumeMounts?: readonly { readonly name: string; readonly mountPath: string }[]
  readonly startupProbe?: Probe
  readonly readinessProbe?: Probe
  readonly livenessProbe?: Probe
  readonly lifecycle?: { readonly preStop?: { readonly sleep?: { readonly seconds: number } } }
}

export interface Volume {
  readonly name: string
  readonly persistentVolumeClaim?: { readonly claimName: string }
  readonly secret?: { readonly secretName: string }
  readonly configMap?: { readonly name: string }
  /** Only the service account's volume. */
  readonly projected?: object
  readonly emptyDir?: object
}

export interface Pod extends ApiObject {
  readonly spec: {
    readonly containers: readonly [Container]
    readonly volumes?: readonly Volume[]
    readonly nodeName?: string
    readonly nodeSelector?: Labels
    readonly subdomain?: string
    readonly serviceAccountName: string
    readonly restartPolicy: 'Always' | 'OnFailure' | 'Never'
    readonly securityContext: { readonly runAsUser?: number; readonly runAsGroup?: number; readonly fsGroup?: number }
    readonly affinity?: {
      readonly podAntiAffinity?: {
        readonly requiredDuringSchedulingIgnoredDuringExecution?: readonly {
          readonly labelSelector: { readonly matchLabels: Labels }
        }[]
      }
    }
  }
  readonly status: {
    readonly podIP?: string
    readonly conditions?: readonly { readonly type: string; readonly status: string }[]
  }
}

export interface Service extends ApiObject {
  readonly spec: {
    readonly clusterIP: string
    readonly selector?: Labels
    readonly publishNotReadyAddresses?: boolean
    readonly ports: readonly { readonly port: number; readonly targetPort: string | number }[]
  }
}

/** By the name of their resource. */
export interface Objects {
  readonly pods: Pod
  readonly services: Service
  readonly nodes: ApiObject & { readonly spec: { readonly unschedulable?: boolean } }
  readonly persistentvolumeclaims: ApiObject & { readonly spec: { readonly accessModes: readonly string[] } }
  readonly secrets: ApiObject & { readonly data?: Labels }
  readonly configmaps: ApiObject & { readonly data?: Labels }
}

export function matches({ metadata }: ApiObject, selector: Labels = {}): boolean {
  return Object.entries(selector).every(([label, value]) => metadata.labels?.[label] === value)
}

/** Whether the pod's last readiness probe has succeeded. */
export function passesProbe({ status: { conditions = [] } }: Pod): boolean {
  return conditions.some(({ type, status }) => type === 'Ready' && status === 'True')
}

export function isReady(pod: Pod): boolean {
  const isTerminating = pod.metadata.deletionTimestamp !== undefined
  return !isTerminating && passesProbe(pod)
}

export function portOf({ spec }: Pod, port: string | number): number {
  return spec.containers[0].ports?.find(({ name }) => name === port)?.containerPort ?? Number(port)
}

export function pathOf({ metadata }: Pod): string {
  return `namespaces/${metadata.namespace}/pods/${metadata.name}`
}
