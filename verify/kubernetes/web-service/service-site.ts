import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { today } from 'synod/internal/runtime'
import type { Cluster } from '../cluster/cluster.ts'
import { portOf } from '../cluster/objects.ts'
import type { Pod } from '../cluster/objects.ts'
import { Load } from '../load.ts'
import { eventually, Site } from '../site.ts'
import { exampleFolder } from './images.ts'

/** The changes that an operator makes to the example's manifest. */
interface Edits {
  readonly image?: string
  readonly replicas?: number
  /** The number of pods in MEMBERS. Default: `replicas`. */
  readonly members?: number
}

interface Note {
  readonly id: string
}

/** An operator's view of the example's StatefulSet. */
export class ServiceSite extends Site implements AsyncDisposable {
  readonly load: Load

  constructor(cluster: Cluster, namespace: string) {
    super(cluster, namespace, 'notes')
    this.load = new Load((id) => ({
      method: 'PUT',
      url: `http://notes.${namespace}.svc/notes/${id}`,
      body: id,
      isAcknowledgedBy: (status) => status === 204,
    }))
  }

  /** Creates or replaces the Secret. Running pods keep the value with which they were started. */
  async setSecret(value: string): Promise<void> {
    const keys = `--from-literal=members=${value} --from-literal=create=${today()}`
    const create = `kubectl create secret generic notes ${keys} --dry-run=client --output=yaml`
    await this.run('kubectl apply --filename=-', await this.run(create))
  }

  /** Applies the example's manifest. Without edits, it is applied as it is. */
  async apply({ image = 'notes:1', replicas = 3, members = replicas }: Edits = {}): Promise<void> {
    const list = Array.from({ length: members }, (_, n) => `notes-${n}=notes-${n}.notes-peers:7000`)
    const manifest = readFileSync(join(exampleFolder, 'kubernetes.yaml'), 'utf8')
      .replace('image: notes:1', `image: ${image}`)
      .replace('replicas: 3', `replicas: ${replicas}`)
      .replace(/notes-0=\S+(\s+)notes-1=\S+\s+notes-2=\S+/, (_, lineBreak: string) => list.join(`,${lineBreak}`))

    // A warning, such as one about an unknown field, fails too.
    const file = this.cluster.plane.write('kubernetes.yaml', manifest)
    await this.cluster.plane.kubectl(`--namespace=${this.namespace}`, 'apply', `--filename=${file}`)
  }

  /** Waits until the rollout has ended, and every pod reports that all pods are healthy voters. */
  async settled(replicas: number): Promise<void> {
    const names = await this.rolledOut(replicas)
    const expected = { healthy: names, failuresTolerated: Math.floor((replicas - 1) / 2) }

    for (const pod of this.pods())
      await eventually(async () =>
        assert.deepEqual(await this.viewOf(pod), expected, `the view of ${pod.metadata.name}`),
      )
  }

  private async viewOf(pod: Pod): Promise<{ healthy: string[]; failuresTolerated: number }> {
    const metrics = await this.metricsOf(pod)
    const healthy = metrics.match(/(?<=^synod_replicate_member_healthy\{member=")[^"]+(?="\} 1$)/gm) ?? []
    const failuresTolerated = Number(/^synod_replicate_failures_tolerated (\S+)$/m.exec(metrics)?.[1])
    return { healthy: healthy.toSorted(), failuresTolerated }
  }

  /** Returns the ordinal of the leader's pod. */
  async leader(): Promise<number> {
    return eventually(async () => {
      for (const pod of this.pods()) {
        const leads = /^synod_replicate_is_leader 1$/m.test(await this.metricsOf(pod))
        if (leads) return Number(pod.metadata.name.slice('notes-'.length))
      }
      throw new Error('no pod is the leader')
    })
  }

  private async metricsOf(pod: Pod): Promise<string> {
    const response = await this.get(pod, '/metrics')
    return response.text()
  }

  /** Returns the acknowledged notes that a pod lacks, as `POD: ID`. */
  async lostNotes(): Promise<string[]> {
    const lost: string[] = []
    for (const pod of this.pods()) {
      const stored = new Set((await this.notesOf(pod)).map(({ id }) => id))
      const missing = this.load.acknowledged.filter((id) => !stored.has(id))
      lost.push(...missing.map((id) => `${pod.metadata.name}: ${id}`))
    }
    return lost
  }

  async notesOf(pod: Pod): Promise<Note[]> {
    const response = await this.get(pod, '/notes')
    assert.equal(response.status, 200)
    return (await response.json()) as Note[]
  }

  /** Requests the path of one of the pod's probes, and returns the response's status. */
  async probe(pod: Pod, kind: 'livenessProbe' | 'readinessProbe'): Promise<number> {
    const probe = pod.spec.containers[0][kind]
    assert.ok(probe !== undefined, `the pod has no ${kind}`)

    const { status } = await this.get(pod, probe.httpGet.path, probe.httpGet.port)
    return status
  }

  private async get(pod: Pod, path: string, port = 'http'): Promise<Response> {
    return fetch(`http://${pod.status.podIP}:${portOf(pod, port)}${path}`, { headers: { connection: 'close' } })
  }

  /** The output of every pod that has run in this namespace. */
  allLogs(): string {
    const { logs } = this.cluster.host
    const files = globSync(`${this.namespace}.*.log`, { cwd: logs })
    return files.map((file) => readFileSync(join(logs, file), 'utf8')).join('')
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.run('kubectl delete statefulset notes')
    await eventually(() => assert.deepEqual(this.pods(), []))
  }
}
