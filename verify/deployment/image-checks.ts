import assert from 'node:assert/strict'
import {
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempDisposableSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from 'node:fs'
import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parse } from 'yaml'
import { today } from 'synod/internal/runtime'
import type { Checklist } from '../checklist.ts'
import { installed } from '../kubernetes/programs.ts'
import { debianHost } from './debian.ts'
import { builtImage, containerCommand, type Container } from './image.ts'
import { attempt, eventually, run } from './programs.ts'
import { Supervised } from './supervised.ts'

/** Checks the container images, for `npm run deployment:check`. main.ts runs this in a network namespace of its own. */
export async function checkImages(list: Checklist): Promise<void> {
  await list.check('the default image keeps its data in its volume, and passes its health check', runDefaultImage)
  await list.check('the default image obeys data-dir in a file, and 0.0.0.0 includes IPv6', runWithConfigFile)
  await list.check('the default image runs serve in its volume, and its health check finds the address', runServe)
  await list.check('serve passes the health check with HTTPS, and without a quorum', runServeWithoutQuorum)
  await list.check('a container obeys SIGTERM while its member starts', stopDuringStartup)
  await list.check('the etcd image takes over from etcd with a kubeadm manifest', runKubeadmManifest)
}

/** Creates a temporary folder that belongs to this user ID. */
function volumeOf(user: number): ReturnType<typeof mkdtempDisposableSync> {
  const folder = mkdtempDisposableSync(join(tmpdir(), 'synod-volume-'))
  chownSync(folder.path, user, user)
  return folder
}

/** Returns the command that runs the image's health check inside a container, as `docker exec` would. */
function healthCheck({ pid }: Supervised): string[] {
  const { Env, Healthcheck } = builtImage().config
  const enter = ['nsenter', `--target=${pid}`, '--mount', '--pid', '--setuid=65532', '--setgid=65532']
  return [...enter, '/usr/bin/env', '--ignore-environment', ...Env, ...(Healthcheck?.Test.slice(1) ?? [])]
}

async function runDefaultImage(): Promise<void> {
  const image = builtImage()
  using volume = volumeOf(65_532)
  const mounts = [{ source: volume.path, target: '/var/lib/synod' }]

  await using member = new Supervised(containerCommand(image, { mounts }))
  await member.said(/serves clients/)
  run(healthCheck(member))

  assert.equal(await member.stop(), 0)
  assert.ok(existsSync(join(volume.path, 'identity')))
}

const token = 't'.repeat(32)

/** Returns the text of the response. */
async function execute(url: string, sql: string): Promise<string> {
  const body = JSON.stringify({ requests: [{ type: 'execute', stmt: { sql } }, { type: 'close' }] })
  const headers = { authorization: `Bearer ${token}`, connection: 'close' }
  const response = await fetch(`${url}/v2/pipeline`, { method: 'POST', headers, body })
  return response.text()
}

async function runServe(): Promise<void> {
  using volume = volumeOf(65_532)
  // The root of a new ext4 volume has this directory, which belongs to root.
  mkdirSync(join(volume.path, 'lost+found'), { mode: 0o700 })
  const mounts = [{ source: volume.path, target: '/var/lib/synod' }]
  const args = ['replicate', 'serve', '--http-listen', '0.0.0.0:9000', '--http-insecure', '--create', today()]
  const command = containerCommand(builtImage(), { args, mounts, env: { SYNOD_HTTP_TOKEN: token } })

  await using first = new Supervised(command)
  await first.said(/^http:/m)
  await execute('http://127.0.0.1:9000', "CREATE TABLE t AS SELECT 'kept' AS v")
  run(healthCheck(first))

  // The kernel still accepts connections for a member that hangs.
  process.kill(first.pid, 'SIGSTOP')
  const whileFrozen = attempt(healthCheck(first))
  process.kill(first.pid, 'SIGCONT')
  assert.equal(whileFrozen.code, 1)
  assert.match(whileFrozen.stderr, /9000\/livez: timed out/)
  assert.equal(await first.stop(), 0)

  await using second = new Supervised(command)
  await second.said(/^http:/m)
  assert.match(await execute('http://127.0.0.1:9000', 'SELECT v FROM t'), /"kept"/)
  assert.equal(await second.stop(), 0)
}

async function runServeWithoutQuorum(): Promise<void> {
  using volume = volumeOf(65_532)
  using files = volumeOf(65_532)
  const mounts = [
    { source: volume.path, target: '/var/lib/synod' },
    { source: files.path, target: '/files' },
  ]
  const synod = (line: string, env = {}): string[] =>
    containerCommand(builtImage(), { args: line.split(' '), mounts, env })
  run(synod('certificates create --directory /files/pki --members a=db.example'))

  const settings = {
    SYNOD_HTTP_LISTEN: '127.0.0.1:9443',
    SYNOD_HTTP_CERT: '/files/pki/members/a/server.crt',
    SYNOD_HTTP_KEY: '/files/pki/members/a/server.key',
  }
  await using member = new Supervised(
    synod('replicate serve --node a --members a=127.0.0.1:7001,b=127.0.0.1:7002', settings),
  )
  await member.said(/waits to join/)

  assert.equal(run(healthCheck(member)), 'https://127.0.0.1:9443/livez responds')
  assert.equal(await member.stop(), 0)
}

async function runWithConfigFile(): Promise<void> {
  using volume = volumeOf(65_532)
  using configured = volumeOf(65_532)
  const settings = {
    'data-dir': '/data/a',
    'listen-client-urls': 'http://0.0.0.0:2379',
    'advertise-client-urls': 'http://127.0.0.1:2379',
    'listen-peer-urls': 'http://0.0.0.0:2380',
    'listen-metrics-urls': 'http://0.0.0.0:2381',
    'insecure-peers': true,
    create: today(),
    'audit-log-file': '/data/audit.log',
  }
  writeFileSync(join(configured.path, 'synod.yaml'), JSON.stringify(settings))
  const mounts = [
    { source: volume.path, target: '/var/lib/synod' },
    { source: configured.path, target: '/data' },
  ]
  const synod = (...args: string[]): string[] => containerCommand(builtImage(), { args, mounts })

  await using member = new Supervised(synod('start', '--config-file=/data/synod.yaml'))
  await member.said(/serves clients/)

  for (const port of [2379, 2380, 2381]) {
    const socket = connect(port, '::1')
    await once(socket, 'connect')
    socket.destroy()
  }
  run(synod('role', 'add', 'a'))

  assert.equal(await member.stop(), 0)
  assert.match(readFileSync(join(configured.path, 'audit.log'), 'utf8'), /"127\.0\.0\.1:\d+"/)
  assert.deepEqual([readdirSync(volume.path), existsSync(join(configured.path, 'a/identity'))], [[], true])
}

async function stopDuringStartup(): Promise<void> {
  using volume = volumeOf(65_532)
  await using silentPeer = createServer((socket) => socket.on('error', () => socket.destroy()).resume())
  const peerContacted = once(silentPeer.listen(2382, '127.0.0.1'), 'connection', {
    signal: AbortSignal.timeout(80_000),
  })
  const cluster = 'default=http://127.0.0.1:2380,silent=http://127.0.0.1:2382'
  const args = ['start', '--initial-cluster-state=existing', `--initial-cluster=${cluster}`]
  const mounts = [{ source: volume.path, target: '/var/lib/synod' }]

  await using member = new Supervised(containerCommand(builtImage(), { args, mounts }))
  await peerContacted
  assert.equal(await member.stop(), 0)
}

type Probe = { readonly httpGet: { host: string; port: string; path: string } }

interface PodSpec {
  readonly volumes: { name: string; hostPath: { path: string } }[]
  readonly containers: [
    Record<'startupProbe' | 'livenessProbe' | 'readinessProbe', Probe> & {
      image: string
      command: string[]
      ports: { name: string; containerPort: number }[]
      volumeMounts: { name: string; mountPath: string }[]
    },
  ]
}

/** kubeadm refuses a loopback address. This one is reserved for documentation, and exists only in this namespace. */
const nodeAddress = '192.0.2.1'
const manifest = '/etc/kubernetes/manifests/etcd.yaml'

/** Lets kubeadm write its certificates and manifest below `node`, which stands for a node's root directory. */
function kubeadmPod(node: string): PodSpec {
  const apiVersion = 'kubeadm.k8s.io/v1beta4'
  const documents = [
    {
      apiVersion,
      kind: 'InitConfiguration',
      localAPIEndpoint: { advertiseAddress: nodeAddress },
      nodeRegistration: { name: 'node1', criSocket: 'unix:///nonexistent' },
    },
    {
      apiVersion,
      kind: 'ClusterConfiguration',
      kubernetesVersion: 'v1.34.3',
      etcd: { local: { imageRepository: 'registry.example/synod', imageTag: '0.5.0' } },
    },
  ]
  writeFileSync(join(node, 'kubeadm.yaml'), documents.map((document) => JSON.stringify(document)).join('\n---\n'))

  for (const phase of [
    'certs etcd-ca',
    'certs etcd-server',
    'certs etcd-peer',
    'certs etcd-healthcheck-client',
    'etcd local',
  ])
    run([installed('kubeadm'), 'init', 'phase', ...phase.split(' '), `--rootfs=${node}`, '--config=/kubeadm.yaml'])
  return (parse(readFileSync(join(node, manifest), 'utf8')) as { spec: PodSpec }).spec
}

async function runKubeadmManifest(): Promise<void> {
  run(['ip', 'address', 'add', nodeAddress, 'dev', 'lo'])
  using node = volumeOf(0)
  const {
    containers: [container],
    volumes,
  } = kubeadmPod(node.path)
  assert.equal(container.image, 'registry.example/synod/etcd:0.5.0')

  const mounts = container.volumeMounts.map(({ name, mountPath }) => ({
    source: join(node.path, volumes.find((volume) => volume.name === name)?.hostPath.path ?? ''),
    target: mountPath,
  }))
  const image = builtImage('etcd')
  const onNode: Container['mounts'] = ['/etc/kubernetes', '/var/lib'].map((at) => ({
    source: node.path + at,
    target: at,
  }))
  const shell = (script: string): string =>
    run(containerCommand(image, { command: ['sh', '-ec', script], mounts: onNode }))
  const etcdctl =
    'cd /etc/kubernetes/pki/etcd; etcdctl --cacert ca.crt --cert healthcheck-client.crt --key healthcheck-client.key'

  // Debian's etcd 3.4 lacks two of the flags.
  const command = container.command.filter((word) => !/^--(feature-gates|watch-progress)/.test(word))
  const program = { source: join(debianHost(), 'usr/bin/etcd'), target: '/usr/local/bin/synod', readOnly: true }
  await using etcd = new Supervised(containerCommand(image, { command, mounts: [...mounts, program] }))
  await etcd.said(/ready to serve client requests/)
  shell(`${etcdctl} put /registry/a before`)
  // A slow disk makes doctor exit with 1.
  const report = shell(`synod doctor --etcd ${manifest} || true`)
  assert.doesNotMatch(report, /^problem +(?! |disk)/m)
  assert.match(report, /^warning +image .*--target etcd/m)
  await etcd.stop()
  shell(/synod snapshot restore .*/.exec(report)?.[0] ?? assert.fail(report))
  shell('mv /var/lib/etcd /var/lib/etcd-old; mv /var/lib/etcd-synod /var/lib/etcd')

  const pod = { command: container.command, mounts }
  assert.match(attempt(containerCommand(builtImage(), pod)).stderr, /permission denied/i)
  await using synod = new Supervised(containerCommand(image, pod))
  await synod.said(/ready to serve client requests/)
  assert.doesNotMatch(synod.output, /ignoring|has no effect|"error"/)
  for (const { httpGet } of [container.startupProbe, container.livenessProbe, container.readinessProbe]) {
    const port = container.ports.find(({ name }) => name === httpGet.port)?.containerPort
    await eventually(async () => assert.ok((await fetch(`http://${httpGet.host}:${port}${httpGet.path}`)).ok))
  }
  assert.equal(shell(`${etcdctl} get /registry/a --print-value-only`), 'before')
  assert.equal(shell(`${etcdctl} put /registry/b after --endpoints https://${nodeAddress}:2379`), 'OK')
  assert.equal(await synod.stop(), 0)
}
