import type { Api } from './api.ts'
import { matches, pathOf } from './objects.ts'
import type { Pod } from './objects.ts'

/**
 * A stand-in for Kubernetes' scheduler, which assigns each new pod to a node.
 *
 * Honors cordons, node selectors and required anti-affinity. Volumes are local disks: a claim stays on its first node,
 * unless it is ReadWriteMany. Pod NAME-N prefers the node whose name ends in -N.
 */
export class Scheduler {
  private readonly api: Api
  /** The nodes of pods and claims, by UID. */
  private readonly placed = new Map<string, string>()

  constructor(api: Api) {
    this.api = api
  }

  async sync(): Promise<void> {
    for (const pod of this.api.all('pods')) {
      if (pod.spec.nodeName === undefined && !this.placed.has(pod.metadata.uid)) await this.schedule(pod)
    }
  }

  private async schedule(pod: Pod): Promise<void> {
    const { api, placed } = this
    const { name, namespace, uid } = pod.metadata

    const claims: string[] = []
    for (const { claimName } of (pod.spec.volumes ?? []).flatMap((volume) => volume.persistentVolumeClaim ?? [])) {
      const claim = api.find('persistentvolumeclaims', namespace, claimName)
      if (claim === undefined || claim.metadata.deletionTimestamp !== undefined) return
      if (!claim.spec.accessModes.includes('ReadWriteMany')) claims.push(claim.metadata.uid)
    }

    const terms = pod.spec.affinity?.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? []
    const taken = new Set(
      api
        .all('pods', namespace)
        .filter((other) => terms.some(({ labelSelector }) => matches(other, labelSelector.matchLabels)))
        .map(({ metadata }) => placed.get(metadata.uid)),
    )

    const nodes = api
      .all('nodes')
      .filter((node) => node.spec.unschedulable !== true && matches(node, pod.spec.nodeSelector))
      .map(({ metadata }) => metadata.name)
      .filter((node) => !taken.has(node) && claims.every((claim) => (placed.get(claim) ?? node) === node))
    const node = nodes.find((candidate) => candidate.endsWith(name.slice(name.lastIndexOf('-')))) ?? nodes[0]
    if (node === undefined) return

    for (const placedUid of [uid, ...claims]) placed.set(placedUid, node)
    await api.change('POST', `${pathOf(pod)}/binding`, { metadata: { name, uid }, target: { name: node } })
  }
}
