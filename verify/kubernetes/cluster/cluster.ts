import { mkdirSync, rmSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { createServer } from 'node:https'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { temporaryFolder } from '../../../packages/server/test/fixtures/processes.ts'
import { ControlPlane } from '../control-plane.ts'
import { Api } from './api.ts'
import { streamExec } from './exec-stream.ts'
import type { Images } from './images.ts'
import { createBridge, gateway, Network } from './network.ts'
import { PodWorker } from './pod-worker.ts'
import type { Host } from './pod-worker.ts'
import { Scheduler } from './scheduler.ts'

const kubeletPort = 10_250

/** The real API server and controllers, with stand-ins for everything else. It ends with main.ts's namespaces. */
export class Cluster {
  readonly plane: ControlPlane
  readonly host: Host
  /** By the pod's UID. */
  private readonly workers = new Map<string, PodWorker>()

  static async start(images: Images): Promise<Cluster> {
    const folder = temporaryFolder().path
    const logs = join(import.meta.dirname, '../.cache/logs')
    createBridge(folder)
    rmSync(logs, { recursive: true, force: true })
    mkdirSync(logs)

    const plane = new ControlPlane()
    await plane.start()
    plane.startControllers()

    const api = new Api(plane)
    const network = new Network(api, Number(new URL(plane.url).port), folder)
    return new Cluster(plane, { api, network, images, folder, logs })
  }

  private constructor(plane: ControlPlane, host: Host) {
    this.plane = plane
    this.host = host
    this.serveKubelet()
    void this.run()
  }

  /** Adds the nodes POOL-0, POOL-1 and so on, with the label `pool`. */
  async addNodes(pool: string, count: number): Promise<void> {
    const status = {
      conditions: [{ type: 'Ready', status: 'True' }],
      addresses: [{ type: 'InternalIP', address: gateway }],
      daemonEndpoints: { kubeletEndpoint: { Port: kubeletPort } },
    }
    for (let i = 0; i < count; i++)
      await this.host.api.change('POST', 'nodes', { metadata: { name: `${pool}-${i}`, labels: { pool } }, status })
  }

  worker(namespace: string, pod: string): PodWorker | undefined {
    return this.workers.get(this.host.api.find('pods', namespace, pod)?.metadata.uid ?? '')
  }

  /** Schedules new pods, updates the network, and starts a worker for each scheduled pod. */
  private async run(): Promise<never> {
    const { api, network } = this.host
    for (const scheduler = new Scheduler(api); ; await sleep(100)) {
      await scheduler.sync()
      network.sync()
      for (const pod of api.all('pods')) {
        if (pod.spec.nodeName === undefined || this.workers.has(pod.metadata.uid)) continue
        const worker = new PodWorker(this.host, pod)
        this.workers.set(pod.metadata.uid, worker)
        void worker.run()
      }
    }
  }

  /** Serves `kubectl logs` and `kubectl exec`. */
  private serveKubelet(): void {
    const parse = ({ url = '' }: IncomingMessage): [PodWorker | undefined, URLSearchParams] => {
      const { pathname, searchParams } = new URL(url, `https://${gateway}`)
      const [namespace = '', pod = ''] = pathname.split('/').slice(2)
      return [this.worker(namespace, pod), searchParams]
    }

    const { certificate: cert, key } = this.plane.authority.issue({ hosts: [gateway] })
    createServer({ cert, key }, (request, response) => response.end(parse(request)[0]?.log))
      .on('upgrade', (request, socket) => {
        const [worker, query] = parse(request)
        const child = query.has('command') ? worker?.exec(query.getAll('command')) : undefined
        if (child === undefined) {
          socket.on('error', () => socket.destroy()).end('HTTP/1.1 500 Error\r\n\r\ncontainer not found')
          return
        }
        if (!query.has('input')) child.stdin.end()
        streamExec(request, socket, child)
      })
      .listen(kubeletPort, gateway)
  }
}
