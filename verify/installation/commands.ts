import assert from 'node:assert/strict'
import { copyFileSync } from 'node:fs'
import { join } from 'node:path'
import { freePorts } from '../../packages/server/test/fixtures/ports.ts'
import { assertPage } from './first-steps.ts'
import type { Project } from './project.ts'

const root = join(import.meta.dirname, '../..')
/** Where a package manager puts the command. The single executable is copied there. */
export const command = 'node_modules/.bin/synod'

/** A history in which a read misses an earlier write. */
const staleRead = `
{:process 0, :type :invoke, :f :put, :key "a", :value "1"}
{:process 0, :type :ok, :f :put, :key "a", :value "1"}
{:process 1, :type :invoke, :f :get, :key "a", :value nil}
{:process 1, :type :ok, :f :get, :key "a", :value "2"}
`

export interface Expected {
  readonly status?: number
  readonly input?: string
}

/** Runs `synod` with the words of `line`, and asserts its exit code and something that it prints. */
export function synod(project: Project, line: string, prints: RegExp, { status = 0, input }: Expected = {}): void {
  const outcome = project.attempt([command, ...line.split(' ')], input)
  const output = outcome.stdout + outcome.stderr
  assert.ok(outcome.status === status && prints.test(output), `synod ${line} exited with ${outcome.status}:\n${output}`)
}

/**
 * Runs each group of commands once. The test suite checks their results in detail, but not on Node.js 20,
 * nor in the single executable.
 */
export async function tryCommands(project: Project): Promise<void> {
  await tryServer(project)
  await tryPbft(project)
  await tryTools(project)
}

async function tryServer(project: Project): Promise<void> {
  const port = await freePorts(6)
  const start = [command, 'cluster', 'dev', '--base-port', String(port), '--data-dir', 'raft']
  const remote = (line: string, prints: RegExp, expected?: Expected): void =>
    synod(project, line.replace(/( -- |$)/, ` --endpoints 127.0.0.1:${port}$1`), prints, expected)

  await project.whileRunning(start, 'Ctrl-C stops the cluster', async () => {
    remote('put a 1', /OK/)
    remote('txn', /SUCCESS/, { input: 'value("a") = "1"\n\nput a 2\n\n' })
    remote('lease grant 60', /granted/)
    remote('lock job -- /bin/echo held', /held/)
    remote('status --cluster', /m3/)
    remote('endpoint hashkv --cluster', /\d+/)
    remote('member list', /m3/)
    remote('move-leader m2', /./)
    remote('compaction 2', /2/)
    remote('snapshot save backup.db', /backup\.db/)

    const watch = [command, 'watch', 'a', '--rev', '3', '--endpoints', `127.0.0.1:${port}`]
    await project.whileRunning(watch, 'PUT', () => remote('del a', /1/))
    assert.match(await (await fetch(`http://127.0.0.1:${port}/metrics`)).text(), /etcd_server_has_leader 1/)
    await assertPage(`http://127.0.0.1:${port}/console/`)

    remote('user add root:secret', /\broot\b/)
    remote('role add root', /\broot\b/)
    remote('user grant-role root root', /\broot\b/)
    remote('auth enable', /enabled/i)
    remote('put b 1 --user root:secret', /OK/)
  })

  synod(project, 'snapshot status backup.db', /revision/i)
  synod(project, 'snapshot restore backup.db --data-dir restored', /restored/)
  // The exit code depends on this machine's disk.
  const { stdout } = project.attempt([command, 'doctor', '--data-dir', 'raft/m1'])
  assert.match(stdout, /journal/)
}

async function tryPbft(project: Project): Promise<void> {
  const port = await freePorts(8)
  synod(project, 'certificates create --directory certificates --members a=127.0.0.1', /ca\.crt/)
  synod(project, 'certificates show certificates/ca.crt', / 36\d\d\n/)
  const start = `cluster dev --nodes 4 --engine pbft --base-port ${port} --data-dir pbft`
  const endpoints = [0, 2, 4, 6].map((offset) => `127.0.0.1:${port + offset}`).join(',')

  await project.whileRunning([command, ...start.split(' ')], 'Ctrl-C stops the cluster', () => {
    synod(project, `put a 1 --endpoints ${endpoints}`, /OK/)
    synod(project, `get a --agree --endpoints ${endpoints}`, /agree/)
  })
  synod(project, 'audit pbft/m1 pbft/m2', /./)
}

async function tryTools(project: Project): Promise<void> {
  trySimulation(project, command)
  synod(project, 'explore paxos-register --clients 2', /16,?668/)
  project.write('history.edn', staleRead)
  synod(project, 'check history.edn --html history.html', /not linearizable/, { status: 1 })
  synod(project, 'chain attack nothing-at-stake', /./)
  const chain = `chain dev --engine proof-of-work --block-interval 200 --base-port ${await freePorts(4)}`
  synod(project, chain, /#1/, { input: 'wait 2\n' })
  synod(project, 'completion bash', /complete/)
  const port = await freePorts(1)
  await project.whileRunning([command, 'play', '--port', String(port)], 'Ctrl-C', async () =>
    assertPage(`http://127.0.0.1:${port}/`),
  )
}

/** Runs two seeds with few requests. The test suite has the campaigns. */
export function trySimulation(project: Project, program: string): void {
  project.write('light.json', JSON.stringify({ duration: 10_000, load: 10 }))
  assert.match(project.run(program, 'simulate', '--scenario', 'light.json', '--seeds', '2', '--jobs', '1'), /raft/i)
}

/** Writes a skeleton, and checks a solution in JavaScript, which every supported Node.js can load. */
export function tryExercise(project: Project): void {
  synod(project, 'exercise raft', /Wrote the skeleton/)
  project.write('idle.mjs', 'export class Paxos { state = { promised: 0, accepted: null }; start() {} propose() {} }')
  synod(project, 'exercise paxos idle.mjs', /did not send prepare/, { status: 1 })
}

/** Asserts that a protocol in TypeScript is refused with this advice. */
export function assertRefusesProtocol(project: Project, advice: RegExp): void {
  copyFileSync(join(root, 'examples/paxos.ts'), join(project.folder, 'paxos.ts'))
  synod(project, 'simulate paxos.ts', advice, { status: 2 })
}
