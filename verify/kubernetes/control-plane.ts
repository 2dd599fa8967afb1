import { generateKeyPairSync, randomUUID } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { TestAuthority, writePair } from '../../packages/server/test/fixtures/certificates.ts'
import { freePorts } from '../../packages/server/test/fixtures/ports.ts'
import { Running, synod, temporaryFolder } from '../../packages/server/test/fixtures/processes.ts'
import type { Ended } from '../../packages/server/test/fixtures/processes.ts'
import { installed } from './programs.ts'

const namespace = 'prod'
const controllers = [
  'statefulset',
  'job',
  'ttl-after-finished',
  'disruption',
  'garbagecollector',
  'namespace',
  'serviceaccount',
  'root-ca-cert-publisher',
  'pvc-protection',
]

/** A real kube-apiserver on loopback, with RBAC, which stores its objects in Synod. */
export class ControlPlane {
  readonly authority = new TestAuthority()
  readonly token = randomUUID()
  url = ''
  kubeconfig = ''
  private readonly folder = temporaryFolder()
  private readonly processes: Running[] = []

  async start(): Promise<void> {
    const port = await freePorts(3)
    const storage = `http://127.0.0.1:${port + 1}`
    this.url = `https://127.0.0.1:${port}`

    const { token } = this
    const cluster = { server: this.url, 'certificate-authority-data': btoa(this.authority.pem) }
    this.kubeconfig = this.write('kubeconfig', {
      clusters: [{ name: 'test', cluster }],
      users: [{ name: 'test', user: { token } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'test', namespace } }],
      'current-context': 'test',
    })

    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
    const signingKey = this.write('accounts.key', privateKey.export({ type: 'pkcs8', format: 'pem' }))
    const hosts = ['127.0.0.1', 'kubernetes.default.svc']
    const { cert, key } = writePair(this.folder.path, 'api', this.authority.issue({ hosts }))

    const member = { 'data-dir': join(this.folder.path, 'data'), 'listen-client-urls': storage }
    const peer = `--initial-advertise-peer-urls=http://127.0.0.1:${port + 2}`
    const settings = {
      'etcd-servers': storage,
      'bind-address': '127.0.0.1',
      'advertise-address': '127.0.0.1',
      'endpoint-reconciler-type': 'none',
      'secure-port': port,
      'tls-cert-file': cert,
      'tls-private-key-file': key,
      'token-auth-file': this.write('tokens.csv', `${token},admin,admin,system:masters\n`),
      'authorization-mode': 'RBAC',
      'service-account-issuer': this.url,
      'service-account-key-file': signingKey,
      'service-account-signing-key-file': signingKey,
      'service-cluster-ip-range': '10.96.0.0/24',
      // Passes `kubectl exec` to the kubelet as a WebSocket, instead of translating it to SPDY.
      'feature-gates': 'TranslateStreamCloseWebsocketRequests=false',
    }

    this.processes.push(synod(['start', peer, ...flags(member)]))
    this.processes.push(new Running(installed('kube-apiserver'), flags(settings)))
    while ((await this.run('kubectl', ['get', '--raw=/readyz'])).code !== 0) {
      const failed = this.processes.find(({ child }) => child.exitCode !== null)
      if (failed !== undefined) throw new Error(`the control plane did not start: ${failed.stderr}`)
      await sleep(1000)
    }

    await this.kubectl('create', 'namespace', namespace)
    await this.kubectl('label', 'namespace', namespace, 'pod-security.kubernetes.io/warn=restricted')
  }

  startControllers(): void {
    const settings = {
      kubeconfig: this.kubeconfig,
      controllers: controllers.join(','),
      'root-ca-file': this.write('ca.crt', this.authority.pem),
      'leader-elect': 'false',
      'secure-port': 0,
    }
    this.processes.push(new Running(installed('kube-controller-manager'), flags(settings)))
  }

  /** Writes text or JSON into a temporary file, and returns its path. */
  write(name: string, content: string | object): string {
    const path = join(this.folder.path, name)
    writeFileSync(path, typeof content === 'string' ? content : JSON.stringify(content), { mode: 0o600 })
    return path
  }

  async run(program: 'helm' | 'kubectl', args: readonly string[], stdin: string | Uint8Array = ''): Promise<Ended> {
    const env = { KUBECONFIG: this.kubeconfig, HOME: this.folder.path }
    return new Running(installed(program), args, { env, stdin }).ended()
  }

  /** Returns the output. A warning, such as one about an unknown field or pod security, fails the test. */
  async succeed(program: 'helm' | 'kubectl', args: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await this.run(program, args)
    if (code !== 0 || stderr !== '')
      throw new Error(`${program} ${args.join(' ')} exited with ${code}: ${stdout}${stderr}`)
    return stdout
  }

  async kubectl(...args: readonly string[]): Promise<string> {
    return this.succeed('kubectl', args)
  }

  async stop(): Promise<void> {
    await Promise.all(this.processes.map(async (running) => running.kill()))
    this.folder[Symbol.dispose]()
  }
}

function flags(settings: Readonly<Record<string, string | number>>): string[] {
  return Object.entries(settings).map(([flag, value]) => `--${flag}=${value}`)
}
