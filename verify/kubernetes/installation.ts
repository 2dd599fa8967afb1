import assert from 'node:assert/strict'
import { connect } from '@synod/client'
import type { Client } from '@synod/client'
import { vi } from 'vitest'
import type { Ended } from '../../packages/server/test/fixtures/processes.ts'
import { artifacts } from '../../scripts/release/artifacts.ts'
import type { Cluster } from './cluster/cluster.ts'
import { isReady } from './cluster/objects.ts'
import type { Pod } from './cluster/objects.ts'

/** Unlike `expect.poll`, it works in concurrent tests. */
export async function eventually<Result>(check: () => Result | Promise<Result>): Promise<Result> {
  return vi.waitFor(check, { timeout: 120_000, interval: 200 })
}

/** An operator's view of the release "synod", in a namespace with its own nodes NAMESPACE-N. */
export class Installation {
  readonly namespace: string
  private readonly cluster: Cluster

  constructor(cluster: Cluster, namespace: string) {
    this.cluster = cluster
    this.namespace = namespace
  }

  async prepare(nodes: number): Promise<void> {
    await this.cluster.addNodes(this.namespace, nodes)
    await this.run(`kubectl create namespace ${this.namespace}`)
    await this.run(`kubectl label namespace ${this.namespace} pod-security.kubernetes.io/enforce=restricted`)
  }

  /** The flags for a first installation. */
  get values(): string {
    return `--set=image=synod:current,users.app.app/=readwrite,nodeSelector.pool=${this.namespace}`
  }

  /** Runs a `helm` or `kubectl` command line, which is split at spaces. The word CHART is the release artifact. */
  async attempt(line: string, stdin?: string | Uint8Array): Promise<Ended> {
    const [program, ...args] = line.split(' ').map((word) => (word === 'CHART' ? artifacts.chart : word))
    return this.cluster.plane.run(program as 'helm' | 'kubectl', [`--namespace=${this.namespace}`, ...args], stdin)
  }

  async run(line: string, stdin?: string | Uint8Array): Promise<string> {
    const { code, stdout, stderr } = await this.attempt(line, stdin)
    if (code !== 0) throw new Error(`${line} exited with ${code}: ${stdout}${stderr}`)
    return stdout
  }

  async upgrade(values: string): Promise<void> {
    await this.run(`helm upgrade synod CHART --reuse-values --set=${values}`)
  }

  /** The members' pods. */
  pods(): Pod[] {
    return this.cluster.host.api.all('pods', this.namespace).filter(({ spec }) => spec.subdomain === 'synod')
  }

  /** Waits until the rollout has ended and the pods are the members. Returns the members' IDs by ordinal. */
  async settled(replicas: number): Promise<string[]> {
    await this.run('kubectl rollout status statefulset/synod --timeout=200s')
    const names = Array.from({ length: replicas }, (_, ordinal) => `synod-${ordinal}`)
    await eventually(() =>
      assert.deepEqual(
        this.pods().map(isReady),
        names.map(() => true),
      ),
    )

    const listed = await this.run('kubectl exec synod-0 -- synod member list --json')
    const { members } = JSON.parse(listed) as { members: { id: string; name: string }[] }
    members.sort((a, b) => a.name.localeCompare(b.name))
    assert.deepEqual(
      members.map(({ name }) => name),
      names,
    )
    return members.map(({ id }) => id)
  }

  async logs(pod: string, pattern: RegExp): Promise<void> {
    await eventually(() => assert.match(this.cluster.worker(this.namespace, pod)?.log ?? '', pattern))
  }

  /** Kills a pod and keeps it pending, as a node failure does. Returns the function that repairs the node. */
  async failNode(ordinal: number): Promise<() => Promise<unknown>> {
    await this.run(`kubectl cordon ${this.namespace}-${ordinal}`)
    await this.run(`kubectl delete pod synod-${ordinal} --force`)
    return async () => this.run(`kubectl uncordon ${this.namespace}-${ordinal}`)
  }

  async loseVolumes(...ordinals: readonly number[]): Promise<void> {
    const pods = ordinals.map((ordinal) => `synod-${ordinal}`)
    await this.run(`kubectl delete pvc --wait=false ${pods.map((pod) => `data-${pod}`).join(' ')}`)
    await this.run(`kubectl delete pod --force ${pods.join(' ')}`)
  }

  /** A client of the Service, with the certificate that the user's Secret has now. */
  client(user: string): Client {
    const { data = {} } = this.cluster.host.api.find('secrets', this.namespace, `synod-user-${user}`) ?? {}
    const file = (name: string): string => atob(data[name] ?? '')
    const tls = { ca: file('ca.crt'), cert: file('tls.crt'), key: file('tls.key') }
    return connect(`https://synod-client.${this.namespace}.svc:2379`, { tls })
  }
}
