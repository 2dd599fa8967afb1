import assert from 'node:assert/strict'
import { connect } from '@synod/client'
import type { Client } from '@synod/client'
import { artifacts } from '../../scripts/release/artifacts.ts'
import type { Cluster } from './cluster/cluster.ts'
import { Site } from './site.ts'

/** An operator's view of the chart's release "synod". */
export class Installation extends Site {
  constructor(cluster: Cluster, namespace: string) {
    super(cluster, namespace, 'synod')
  }

  /** The flags for a first installation. */
  get values(): string {
    return `--set=image=synod:current,users.app.app/=readwrite,nodeSelector.pool=${this.namespace}`
  }

  /** The word CHART stands for the release artifact. */
  protected override wordsOf(line: string): string[] {
    return super.wordsOf(line).map((word) => (word === 'CHART' ? artifacts.chart : word))
  }

  async upgrade(values: string): Promise<void> {
    await this.run(`helm upgrade synod CHART --reuse-values --set=${values}`)
  }

  /** Waits until the rollout has ended and the pods are the members. Returns the members' IDs by ordinal. */
  async settled(replicas: number): Promise<string[]> {
    const names = await this.rolledOut(replicas)

    const listed = await this.run('kubectl exec synod-0 -- synod member list --json')
    const { members } = JSON.parse(listed) as { members: { id: string; name: string }[] }
    members.sort((a, b) => a.name.localeCompare(b.name))
    assert.deepEqual(
      members.map(({ name }) => name),
      names,
    )
    return members.map(({ id }) => id)
  }

  /** Kills a pod and keeps it pending, as a node failure does. Returns the function that repairs the node. */
  async failNode(ordinal: number): Promise<() => Promise<unknown>> {
    await this.run(`kubectl cordon ${this.namespace}-${ordinal}`)
    await this.run(`kubectl delete pod synod-${ordinal} --force`)
    return async () => this.run(`kubectl uncordon ${this.namespace}-${ordinal}`)
  }

  /** A client of the Service, with the certificate that the user's Secret has now. */
  client(user: string): Client {
    const { data = {} } = this.cluster.host.api.find('secrets', this.namespace, `synod-user-${user}`) ?? {}
    const file = (name: string): string => atob(data[name] ?? '')
    const tls = { ca: file('ca.crt'), cert: file('tls.crt'), key: file('tls.key') }
    return connect(`https://synod-client.${this.namespace}.svc:2379`, { tls })
  }
}
