import { generateKeyPairSync } from 'node:crypto'
import { mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { StartOptions } from '../../src/config/start-settings.ts'
import { askHttp } from '../fixtures/ask-http.ts'
import { jwtSeconds } from './deviations.ts'
import { EtcdClient } from '../fixtures/etcd-client.ts'
import type { OneNode } from '../fixtures/one-node.ts'
import { RealCluster } from '../fixtures/real-cluster.ts'
import type { RealNode } from '../fixtures/real-node.ts'
import type { Scenario } from './transcript.ts'

/** The servers on which `Replay` runs one scenario. Each scenario gets new ones. Members are counted from 1. */
export interface ReplayHome {
  readonly count: number
  client(member: number): EtcdClient
  /** The known addresses, by their placeholders. */
  readonly addresses: Readonly<Record<string, string>>
  clientUrl(member: number): string
  /** The ID as the API reports it. */
  id(member: number): string
  /** Returns 0 if there is no leader. */
  leader(): Promise<number>
  restart(member: number): Promise<void>
  start(member: number): Promise<void>
  stop(member: number): Promise<void>
  /** Resolves when the member has ended by itself, as a removed one must. */
  removed(member: number): Promise<void>
  /** The logged warnings and errors. */
  readonly complaints: readonly string[]
  close(): Promise<void>
}

/** Translates the scenario's etcd flags into Synod's settings. Flags that Synod lacks are ignored. */
export function settingsOf({ flags = [] }: Scenario): Partial<StartOptions> {
  const numericSettings: Readonly<Record<string, 'quotaBackendBytes' | 'maxRequestBytes' | 'bcryptCost'>> = {
    '--bcrypt-cost': 'bcryptCost',
    '--quota-backend-bytes': 'quotaBackendBytes',
    '--max-request-bytes': 'maxRequestBytes',
  }

  const settings: { -readonly [Name in keyof StartOptions]?: StartOptions[Name] } = {}
  for (const flag of flags) {
    const [name = ''] = flag.split('=', 1)
    const value = flag.includes('=') ? flag.slice(name.length + 1) : undefined

    if (name === '--auth-token' && value !== undefined) settings.authToken = withKeys(value)
    const setting = numericSettings[name]
    if (setting !== undefined) settings[setting] = Number(value)
    if (name.endsWith('watch-progress-notify-interval') && value !== undefined)
      settings.watchProgressNotifyInterval = value
  }
  return settings
}

/** Generates a key pair, and puts its file names into the setting. */
function withKeys(setting: string): string {
  const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
  const folder = mkdtempSync(join(tmpdir(), 'synod-keys-'))
  const files = { '$rsa-public-key': join(folder, 'public.pem'), '$rsa-private-key': join(folder, 'private.pem') }
  writeFileSync(files['$rsa-public-key'], publicKey.export({ type: 'spki', format: 'pem' }))
  writeFileSync(files['$rsa-private-key'], privateKey.export({ type: 'pkcs1', format: 'pem' }))

  const withTtl = setting.replace('ttl=3s', `ttl=${jwtSeconds}s`)
  return Object.entries(files).reduce((text, [name, file]) => text.replace(name, file), withTtl)
}

/** One member in this process: the etcd API alone, or a durable member. */
export class NodeHome implements ReplayHome {
  readonly count = 1
  private readonly node: OneNode | RealNode
  private current: EtcdClient

  constructor(node: OneNode | RealNode) {
    this.node = node
    this.current = new EtcdClient(node.port)
  }

  client(): EtcdClient {
    return this.current
  }

  get addresses(): Readonly<Record<string, string>> {
    return { $clientURL1: this.node.url, $peerURL1: this.node.config.self.peerUrl }
  }

  clientUrl(): string {
    return this.node.url
  }

  id(): string {
    return String(BigInt(`0x${this.node.config.self.node}`))
  }

  async leader(): Promise<number> {
    return Promise.resolve(1)
  }

  async restart(): Promise<void> {
    this.current.close()
    await this.node.restart()
    this.current = new EtcdClient(this.node.port)
  }

  async start(): Promise<void> {
    return Promise.reject(new Error('the only member runs'))
  }

  async stop(): Promise<void> {
    return Promise.reject(new Error('the only member is needed'))
  }

  async removed(): Promise<void> {
    return Promise.reject(new Error('the only member is never removed'))
  }

  get complaints(): readonly string[] {
    // Scenarios cause these events on purpose.
    return this.node.complaints.filter((line) => !/^(failed login|alarm .* was raised) /.test(line))
  }

  async close(): Promise<void> {
    this.current.close()
    await this.node.stop()
  }
}

/** Durable members as users start them, and one more that can be added. */
export class ClusterHome implements ReplayHome {
  readonly complaints: readonly string[] = []
  readonly count: number
  private readonly cluster: RealCluster

  private constructor(cluster: RealCluster, count: number) {
    this.cluster = cluster
    this.count = count
  }

  static async open(scenario: Scenario): Promise<ClusterHome> {
    const alone = scenario.members === 1
    const cluster = new RealCluster(settingsOf(scenario))
    await cluster.start(scenario.members)
    if (!alone) await cluster.plan()
    return new ClusterHome(cluster, scenario.members)
  }

  client(member: number): EtcdClient {
    return this.cluster.member(member).client
  }

  get addresses(): Readonly<Record<string, string>> {
    const known = this.cluster.members.flatMap(({ url, peerUrl }, i): [string, string][] => [
      [`$clientURL${i + 1}`, url],
      [`$peerURL${i + 1}`, peerUrl],
    ])
    return Object.fromEntries(known)
  }

  clientUrl(member: number): string {
    return this.cluster.member(member).url
  }

  id(member: number): string {
    return String(this.cluster.member(member).id)
  }

  async leader(): Promise<number> {
    return this.cluster.leader()
  }

  async restart(member: number): Promise<void> {
    await this.stop(member)
    await this.cluster.member(member).start()
    const { port } = new URL(this.clientUrl(member))
    await this.cluster.until(async () => (await askHttp(Number(port), 'GET', '/readyz')).status === 200)
  }

  async start(member: number): Promise<void> {
    await this.cluster.join(this.cluster.member(member))
  }

  async stop(member: number): Promise<void> {
    await this.cluster.member(member).stop()
  }

  async removed(member: number): Promise<void> {
    await this.cluster.until(async () => Promise.resolve(this.cluster.member(member).halted?.code === 'removed'))
  }

  async close(): Promise<void> {
    await this.cluster.stop()
  }
}
