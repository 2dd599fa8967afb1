import { closeSync, constants, openSync, writeFileSync } from 'node:fs'
import { connect, createServer } from 'node:net'
import type { Socket } from 'node:net'
import { networkInterfaces } from 'node:os'
import { join } from 'node:path'
import { pipeline } from 'node:stream'
import { run } from '../../deployment/programs.ts'
import type { Api } from './api.ts'
import { matches, passesProbe, portOf } from './objects.ts'
import type { Pod, Service } from './objects.ts'

/** The address of every node. */
export const gateway = '10.244.0.1'

function ip(...commands: readonly string[]): void {
  for (const command of commands) run(['ip', ...command.split(' ')])
}

/** Sets up the empty namespaces that main.ts has created. They have no route to the outside. */
export function createBridge(folder: string): void {
  if (Object.keys(networkInterfaces()).length > 0)
    throw new Error('the cluster needs its own network namespace: start it with npm run kubernetes:life')

  run(['mount', '--types=tmpfs', 'tmpfs', '/run'])
  writeFileSync(join(folder, 'hosts'), '127.0.0.1 localhost\n')
  writeFileSync(join(folder, 'nsswitch.conf'), 'hosts: files\n')
  for (const name of ['hosts', 'nsswitch.conf']) run(['mount', '--bind', join(folder, name), `/etc/${name}`])

  ip('link set lo up', 'address add 10.96.0.0/24 dev lo')
  // Without a hardware address of its own, a bridge takes that of a pod, and changes it when the pod is deleted.
  ip('link add name pods address 02:00:00:00:00:01 up type bridge', `address add ${gateway}/16 dev pods`)
}

/** Stands in for the pod network, for DNS (with /etc/hosts) and for kube-proxy (with a TCP proxy). */
export class Network {
  /** For how long a terminating pod still gets new connections, as it does until every node has updated its routes. */
  routeLagMs = 0
  private readonly api: Api
  private readonly apiPort: number
  private readonly folder: string
  private readonly proxies = new Set<string>()
  /** The content of each hosts file, by its path. */
  private readonly hosts = new Map<string, string>()
  private lastAddress = 1
  private connections = 0

  constructor(api: Api, apiPort: number, folder: string) {
    this.api = api
    this.apiPort = apiPort
    this.folder = folder
  }

  /** The file that the pods of a namespace see as /etc/hosts. It is written by `sync`. */
  hostsFile(namespace: string | undefined): string {
    return join(this.folder, `hosts.${namespace}`)
  }

  /** Creates a network namespace, and returns its name, which is also its address. No address is used twice. */
  attach(): string {
    const number = ++this.lastAddress
    const address = `10.244.${number >> 8}.${number & 255}`
    ip(`netns add ${address}`, `link add name pod${number} master pods up type veth peer name eth0 netns ${address}`)
    const inside = ['link set lo up', 'link set eth0 up', `address add ${address}/16 dev eth0`]
    for (const command of [...inside, `route add 10.96.0.0/24 via ${gateway}`]) ip(`-netns ${address} ${command}`)
    return address
  }

  detach(address: string): void {
    ip(`-netns ${address} link delete eth0`, `netns delete ${address}`)
  }

  /** Brings the host names and the proxies up to date with the Services. */
  sync(): void {
    const lines = ['127.0.0.1 localhost']
    for (const service of this.api.all('services')) {
      const { metadata, spec } = service
      const domain = `${metadata.name}.${metadata.namespace}.svc`
      if (spec.clusterIP === 'None') {
        const named = this.endpoints(service).filter((pod) => pod.spec.subdomain === metadata.name)
        lines.push(...named.map((pod) => `${pod.status.podIP} ${pod.metadata.name}.${domain}`))
      } else {
        lines.push(`${spec.clusterIP} ${domain}`)
        for (const { port } of spec.ports) this.proxy(spec.clusterIP, port)
      }
    }

    this.writeHosts('/etc/hosts', lines)

    // As with a DNS search path, a pod may leave out the domain of its own namespace.
    for (const namespace of new Set(this.api.all('pods').map(({ metadata }) => metadata.namespace))) {
      const domain = `.${namespace}.svc`
      const shortened = lines.filter((line) => line.endsWith(domain)).map((line) => line.slice(0, -domain.length))
      this.writeHosts(this.hostsFile(namespace), [...lines, ...shortened])
    }
  }

  /** Overwrites the file without truncating it, so that no pod finds it empty. */
  private writeHosts(path: string, lines: readonly string[]): void {
    const previous = this.hosts.get(path) ?? ''
    const content = `${lines.join('\n')}\n`.padEnd(previous.length, '\n')
    if (content === previous) return

    const file = openSync(path, constants.O_WRONLY | constants.O_CREAT)
    writeFileSync(file, content)
    closeSync(file)
    this.hosts.set(path, content)
  }

  private endpoints({ metadata, spec }: Service): Pod[] {
    return this.api
      .all('pods', metadata.namespace)
      .filter((pod) => pod.status.podIP !== undefined && matches(pod, spec.selector))
      .filter((pod) => spec.publishNotReadyAddresses === true || this.isRouted(pod))
  }

  private isRouted(pod: Pod): boolean {
    const { deletionTimestamp, deletionGracePeriodSeconds = 0 } = pod.metadata
    if (deletionTimestamp === undefined) return passesProbe(pod)

    // The timestamp is the end of the grace period. A pod that is deleted by force has none, and gets no connections.
    const deletedAt = Date.parse(deletionTimestamp) - 1000 * deletionGracePeriodSeconds
    return passesProbe(pod) && deletionGracePeriodSeconds > 0 && Date.now() < deletedAt + this.routeLagMs
  }

  private proxy(address: string, port: number): void {
    if (this.proxies.has(`${address}:${port}`)) return
    this.proxies.add(`${address}:${port}`)
    createServer({ noDelay: true }, (client) => {
      const server = this.connect(address, port)
      if (server === undefined) client.resetAndDestroy()
      else pipeline(client, server.setNoDelay(), client, () => client.destroy())
    }).listen(port, address)
  }

  /** Connects to the Service's pods in turn. Returns undefined if it has none. */
  private connect(address: string, port: number): Socket | undefined {
    const service = this.api.all('services').find(({ spec }) => spec.clusterIP === address)
    const target = service?.spec.ports.find((exposed) => exposed.port === port)?.targetPort
    if (service === undefined || target === undefined) return undefined
    if (service.metadata.name === 'kubernetes') return connect(this.apiPort, '127.0.0.1')

    const pods = this.endpoints(service)
    const pod = pods[this.connections++ % pods.length]
    return pod && connect(portOf(pod, target), pod.status.podIP)
  }
}
