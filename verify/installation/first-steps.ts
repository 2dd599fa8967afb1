import assert from 'node:assert/strict'
import { freePorts } from '../../packages/server/test/fixtures/ports.ts'
import type { Project } from './project.ts'

/** The first program of docs/replicate/guide.md with one member, a start that must be rejected, and a restart. */
const replica = `
import assert from 'node:assert/strict'
import process from 'node:process'
import { replicate } from 'synod'

const port = process.argv[2]
const options = {
  node: 'a',
  data: './replica-' + port,
  members: { a: 'localhost:' + port },
  machine: { initial: () => ({ hits: 0 }), apply: (state, { add }) => ({ hits: state.hits + add }) },
}
for (const hits of [1, 2]) {
  const counter = await replicate(options)
  assert.deepEqual(await counter.propose({ add: 1 }), { hits })
  await assert.rejects(replicate(options), /is in use by process/)
  await counter.close()
}
console.log('done')
`

/** The first program of docs/build/client.md, and a lock. */
const client = `
import assert from 'node:assert/strict'
import process from 'node:process'

const { connect, Rejected, Unknown } = await import(process.argv[2])
const library = await import('synod')
assert.ok(Rejected === library.Rejected && Unknown === library.Unknown)
const client = connect(process.argv[3])
assert.equal((await client.get('greeting')).value, 'hello')
const lock = await client.lock('invoices')
assert.ok(!lock.signal.aborted && lock.token > 0)
await lock.release()
await client.close()
console.log('done')
`

/** How a user runs what was installed. */
export interface Usage {
  /** The size of the cluster. */
  readonly members: number
  /** The commands that run a program, such as `node`. */
  readonly runtimes: readonly (readonly string[])[]
  readonly synod: readonly string[]
  /** The client's module. Only the tarballs also have it under the name of its package. */
  readonly client: string
}

/** The first steps of the README: `replicate()`, a cluster with its console, a write, a read, and the client. */
export async function firstSteps(project: Project, usage: Usage): Promise<void> {
  const { members, runtimes, synod } = usage
  project.write('replica.mjs', replica)
  project.write('client.mjs', client)

  for (const runtime of runtimes)
    assert.equal(project.run(...runtime, 'replica.mjs', String(await freePorts(1))), 'done\n')

  const port = await freePorts(2 * members)
  const cluster = [
    ...synod,
    ...`cluster dev --nodes ${members} --base-port ${port} --data-dir cluster-${port}`.split(' '),
  ]
  await project.whileRunning(cluster, 'Ctrl-C stops the cluster', async () => {
    const endpoint = `127.0.0.1:${port}`
    await assertPage(`http://${endpoint}/console/`)
    project.run(...synod, 'put', 'greeting', 'hello', '--endpoints', endpoint)
    assert.match(project.run(...synod, 'get', 'greeting', '--endpoints', endpoint), /hello/)
    for (const runtime of runtimes)
      assert.equal(project.run(...runtime, 'client.mjs', usage.client, endpoint), 'done\n')
  })
}

/** Asserts that the address serves a built page. */
export async function assertPage(url: string): Promise<void> {
  const response = await fetch(url)
  assert.equal(response.status, 200, url)
  assert.match(await response.text(), /<script/, url)
}
