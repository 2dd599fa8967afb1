import assert from 'node:assert/strict'
import { vi } from 'vitest'
import type { Ended } from '../../packages/server/test/fixtures/processes.ts'
import type { Cluster } from './cluster/cluster.ts'
import { isReady } from './cluster/objects.ts'
import type { Pod } from './cluster/objects.ts'

/** Unlike `expect.poll`, it works in concurrent tests. */
export async function eventually<Result>(check: () => Result | Promise<Result>): Promise<Result> {
  return vi.waitFor(check, { timeout: 120_000, interval: 200 })
}

/** An operator's view of a namespace with one StatefulSet. */
export class Site {
  readonly namespace: string
  protected readonly cluster: Cluster
  private readonly statefulSet: string

  constructor(cluster: Cluster, namespace: string, statefulSet: string) {
    this.cluster = cluster
    this.namespace = namespace
    this.statefulSet = statefulSet
  }

  /** Creates the namespace, and the nodes NAMESPACE-N. */
  async prepare(nodes: number): Promise<void> {
    await this.cluster.addNodes(this.namespace, nodes)
    await this.run(`kubectl create namespace ${this.namespace}`)
    await this.run(`kubectl label namespace ${this.namespace} pod-security.kubernetes.io/enforce=restricted`)
  }

  /** Runs a `helm` or `kubectl` command line. */
  async attempt(line: string, stdin?: string | Uint8Array): Promise<Ended> {
    const [program, ...args] = this.wordsOf(line)
    return this.cluster.plane.run(program as 'helm' | 'kubectl', [`--namespace=${this.namespace}`, ...args], stdin)
  }

  protected wordsOf(line: string): string[] {
    return line.split(' ')
  }

  async run(line: string, stdin?: string | Uint8Array): Promise<string> {
    const { code, stdout, stderr } = await this.attempt(line, stdin)
    if (code !== 0) throw new Error(`${line} exited with ${code}: ${stdout}${stderr}`)
    return stdout
  }

  /** The StatefulSet's pods. */
  pods(): Pod[] {
    return this.cluster.host.api.all('pods', this.namespace).filter(({ spec }) => spec.subdomain !== undefined)
  }

  /** Waits until the rollout has ended, and exactly this many pods exist and are ready. Returns their names. */
  async rolledOut(replicas: number): Promise<string[]> {
    await this.run(`kubectl rollout status statefulset/${this.statefulSet} --timeout=600s`)

    const names = Array.from({ length: replicas }, (_, ordinal) => `${this.statefulSet}-${ordinal}`)
    const allReady = names.map(() => true)
    await eventually(() => assert.deepEqual(this.pods().map(isReady), allReady))
    return names
  }

  async logs(pod: string, pattern: RegExp): Promise<void> {
    await eventually(() => assert.match(this.cluster.worker(this.namespace, pod)?.log ?? '', pattern))
  }

  async loseVolumes(...ordinals: readonly number[]): Promise<void> {
    const pods = ordinals.map((ordinal) => `${this.statefulSet}-${ordinal}`)

    // A deleted pod runs for another moment, in which it could help the successor of another one to join.
    if (pods.length > 1) for (const pod of pods) this.cluster.worker(this.namespace, pod)?.freeze()

    await this.run(`kubectl delete pvc --wait=false ${pods.map((pod) => `data-${pod}`).join(' ')}`)
    await this.run(`kubectl delete pod --force ${pods.join(' ')}`)
  }
}
