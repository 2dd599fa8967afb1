import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Running, temporaryFolder } from '../../packages/server/test/fixtures/processes.ts'
import { artifacts, root } from '../../scripts/release/artifacts.ts'
import type { Cluster } from './cluster/cluster.ts'
import { Load, type Write } from './load.ts'
import { eventually, Site } from './site.ts'

const manual = readFileSync(join(root, 'docs/operate/kubernetes-sqlite.md'), 'utf8')

function pipelineOf(sql: string): string {
  return JSON.stringify({ requests: [{ type: 'execute', stmt: { sql } }, { type: 'close' }] })
}

/** An operator's view of the chart's release "shop", in the mode sqlite. */
export class SqliteSite extends Site {
  /** Inserts into the table `notes`, with the generated token. */
  readonly load: Load = new Load((id) => this.insertionOf(id))
  /** The operator's working directory. */
  private readonly folder = temporaryFolder().path

  constructor(cluster: Cluster, namespace: string) {
    super(cluster, namespace, 'shop')
  }

  /** Follows the manual, and adds an archive on a volume that all pods share. */
  async install(): Promise<void> {
    const spec = { accessModes: ['ReadWriteMany'], resources: { requests: { storage: '1Gi' } } }
    const claim = { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'archive' }, spec }
    await this.run('kubectl create --filename=-', JSON.stringify(claim))

    const values = this.cluster.plane.write('sqlite-values.json', {
      nodeSelector: { pool: this.namespace },
      sqlite: { archive: { url: 'file:///archive' } },
      extraVolumes: [{ name: 'archive', persistentVolumeClaim: { claimName: 'archive' } }],
      extraVolumeMounts: [{ name: 'archive', mountPath: '/archive' }],
    })
    const [installation = '', check = ''] = blockWith('helm install').split('\n')

    await this.shell(`${installation.replace(/registry\.example[^,]*/, 'synod:current')} --values=${values}`)
    await this.settled(3)
    await this.shell(check)
  }

  /** Runs the manual's block of commands that contains `text`, with `edit` applied. */
  async follow(text: string, edit = (script: string): string => script): Promise<void> {
    await this.shell(edit(blockWith(text)))
  }

  /** Runs a script in which `helm` and `kubectl` use this namespace, and the chart is the release artifact. */
  async shell(script: string): Promise<string> {
    const aliases = ['helm', 'kubectl'].map(
      (name) => `${name}() { command ${name} --namespace=${this.namespace} "$@"; }`,
    )
    const lines = [...aliases, script.replaceAll('packaging/chart', artifacts.chart)]

    const env = { KUBECONFIG: this.cluster.plane.kubeconfig, HOME: this.folder }
    return new Running('sh', ['-ec', lines.join('\n')], { env, directory: this.folder }).succeeded()
  }

  /** Waits until the rollout has ended, and all pods are healthy voters. */
  async settled(replicas: number): Promise<void> {
    await this.rolledOut(replicas)

    const tolerance = `tolerates ${Math.floor((replicas - 1) / 2)} failure`
    await eventually(async () => {
      const status = await this.run('kubectl exec shop-0 -- synod replicate status')
      assert.ok(status.includes(tolerance) && status.match(/ healthy /g)?.length === replicas, status)
    })
  }

  /** Returns the value in the Secret shop-tokens. */
  token(key: string): string {
    return atob(this.cluster.host.api.find('secrets', this.namespace, 'shop-tokens')?.data?.[key] ?? '')
  }

  /** Runs a statement through the Service, or on one pod. Returns the response's status and text. */
  async execute(sql: string, token = this.token('token'), host = this.serviceHost): Promise<string> {
    const headers = { authorization: `Bearer ${token}`, connection: 'close' }
    const response = await fetch(`http://${host}:8080/v2/pipeline`, { method: 'POST', headers, body: pipelineOf(sql) })
    return `${response.status} ${await response.text()}`
  }

  /** Returns the acknowledged notes that a pod lacks, as `POD: ID`. */
  async lostNotes(): Promise<string[]> {
    const lost: string[] = []
    for (const { metadata, status } of this.pods()) {
      const response = await this.execute('SELECT id FROM notes', this.token('readOnlyToken'), status.podIP)
      const missing = this.load.acknowledged.filter((id) => !response.includes(`"${id}"`))
      lost.push(...missing.map((id) => `${metadata.name}: ${id}`))
    }
    return lost
  }

  /** Returns the ordinal of the leader's pod. */
  async leader(): Promise<number> {
    const status = await this.run('kubectl exec shop-0 -- synod replicate status')
    return Number(/^shop-(\d) .* leader /m.exec(status)?.[1] ?? assert.fail(status))
  }

  private get serviceHost(): string {
    return `shop-client.${this.namespace}.svc`
  }

  private insertionOf(id: string): Write {
    return {
      method: 'POST',
      url: `http://${this.serviceHost}:8080/v2/pipeline`,
      headers: { authorization: `Bearer ${this.token('token')}` },
      body: pipelineOf(`INSERT INTO notes VALUES ('${id}')`),
      isAcknowledgedBy: (status, body) => status === 200 && body.includes('"affected_row_count":1'),
    }
  }
}

function blockWith(text: string): string {
  const block = manual.match(/(?<=```sh\n).*?(?=```)/gs)?.find((candidate) => candidate.includes(text))
  return block ?? assert.fail(`the manual has no block with ${text}`)
}
