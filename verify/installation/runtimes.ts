import assert from 'node:assert/strict'
import { freePorts } from '../../packages/server/test/fixtures/ports.ts'
import type { Project } from './project.ts'

// Goal: the guarantees that depend on threads, clocks, signals and files hold on every runtime. Method: run the same
// programs on each of them.

/** A command that runs a program, such as `node`. */
type Runtime = readonly string[]

/**
 * Takes three locks. It keeps one beyond its TTL, loses one because it cannot be renewed, and loses one because its key
 * is deleted.
 */
const holder = `
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect as dial, createServer } from 'node:net'
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, LeaseLost } from '@synod/client'

const port = Number(process.argv[2])
const ttl = 5

/** Takes a lock, and records the events of its signal and of a signal derived from it. */
async function take(client, name) {
  const lock = await client.lock(name + '-' + process.pid, { ttl })
  const { key, signal } = lock
  const derived = AbortSignal.any([signal])
  const events = []
  signal.addEventListener('abort', () => events.push('signal'))
  derived.addEventListener('abort', () => events.push('derived'))
  return { key, signal, derived, events }
}

function assertLost({ signal, derived, events }, what) {
  assert.equal(signal.aborted, true, what + ' seems to be held')
  assert.deepEqual(events, ['signal', 'derived'], what + ' did not fire abort')
  assert.ok(derived.reason instanceof LeaseLost)
}

// This proxy runs on the event loop, so no renewal passes it while the loop is blocked.
const proxy = createServer((socket) => {
  const member = dial(port, '127.0.0.1')
  socket.on('error', () => member.destroy())
  member.on('error', () => socket.destroy())
  socket.pipe(member).pipe(socket)
})
await once(proxy.listen(0, '127.0.0.1'), 'listening')

// The renewal threads start later than the program, and their clocks may count from then.
await sleep(ttl * 1000)
const direct = connect('127.0.0.1:' + port)
const proxied = connect('127.0.0.1:' + proxy.address().port)
const kept = await take(direct, 'kept')
const deleted = await take(direct, 'deleted')
const cutOff = await take(proxied, 'cut-off')

await direct.delete(deleted.key)
for (let tries = 0; tries < 300 && !deleted.signal.aborted; tries++) await sleep(100)
assertLost(deleted, 'a lock whose key was deleted')

// No timer runs between the end of this pause and the checks.
Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ttl * 1500)
assertLost(cutOff, 'a lock that was not renewed')
assert.equal(kept.signal.aborted, false, 'a healthy lock was lost')
assert.ok(await direct.get(kept.key), 'the key of a healthy lock has expired')

console.log('all locks checked')
process.exit(0)
`

/** Adds to a counter and to a table, prints both totals, and kills itself. */
const member = `
import { writeSync } from 'node:fs'
import process from 'node:process'
import { replicate } from 'synod'
import { sqlite } from 'synod/sqlite'

const machines = [
  { initial: () => 0, apply: (total, amount) => total + amount },
  sqlite({
    migrations: ['CREATE TABLE amounts (amount INTEGER)'],
    apply(db, amount) {
      db.prepare('INSERT INTO amounts VALUES (?)').run(amount)
      return db.prepare('SELECT sum(amount) AS total FROM amounts').get().total
    },
  }),
]

const totals = []
for (const [i, machine] of machines.entries()) {
  const port = Number(process.argv[2]) + i
  const member = await replicate({ node: 'a', data: './crash-' + port, members: { a: '127.0.0.1:' + port }, machine })
  totals.push(await member.propose(1))
}

writeSync(1, totals.join(' '))
process.kill(process.pid, 'SIGKILL')
`

/** Starts a member of the server, and calls `use` with its client port. */
export async function withServer(project: Project, use: (port: number) => Promise<void> | void): Promise<void> {
  const port = await freePorts(2)
  const command = `node_modules/.bin/synod cluster dev --nodes 1 --base-port ${port} --data-dir cluster-${port}`

  await project.whileRunning(command.split(' '), 'Ctrl-C stops the cluster', () => use(port))
}

/** Holds and loses locks on each runtime. The programs mostly wait, so they run at the same time. */
export async function tryLocks(project: Project, runtimes: readonly Runtime[]): Promise<void> {
  project.write('holder.mjs', holder)

  await withServer(project, async (port) => {
    const runs = runtimes.map(async (runtime) =>
      project.whileRunning([...runtime, 'holder.mjs', String(port)], 'all locks checked', () => undefined),
    )
    const outcomes = await Promise.allSettled(runs)

    const failures = outcomes.flatMap((outcome) => (outcome.status === 'rejected' ? [String(outcome.reason)] : []))
    assert.ok(failures.length === 0, failures.join('\n'))
  })
}

/** Kills members of `replicate()` with SIGKILL, and checks that they restart with every acknowledged command. */
export async function tryCrashes(project: Project, runtime: Runtime): Promise<void> {
  project.write('member.mjs', member)
  const command = [...runtime, 'member.mjs', String(await freePorts(2))]

  for (const totals of ['1 1', '2 2', '3 3']) {
    const { status, stdout, stderr } = project.attempt(command)
    assert.equal(stdout, totals, `${command.join(' ')} printed "${stdout}" instead of "${totals}":\n${stderr}`)
    assert.notEqual(status, 0, `${command.join(' ')} was not killed`)
  }
}
