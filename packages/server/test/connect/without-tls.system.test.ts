import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { replicate } from 'synod'
import { expect, test } from 'vitest'
import { today } from 'synod/internal/runtime'
import { startRealMember, temporaryDirectory } from '../fixtures/connect/real-ledger-member.ts'
import { machine } from '../fixtures/ledger.ts'
import { despiteSpawns, freePorts } from '../fixtures/ports.ts'

// Goal: without TLS, a member serves clients only on loopback, and a client's process stays small. Method: one real
// member of a ledger, whose command `add` emits its entry as an event.

test('a member without TLS serves clients only on a free loopback address', async () => {
  const { address: addressInUse } = await startRealMember()
  const beyondLoopback = addressInUse.replace('127.0.0.1', '0.0.0.0')
  const members = { a: `127.0.0.1:${await freePorts(1)}` }
  const options = { node: 'a', data: temporaryDirectory(), members, machine, insecure: true, create: today() }

  await expect(replicate({ ...options, clients: { listen: beyondLoopback } })).rejects.toThrow(
    'is not a loopback address',
  )
  await expect(replicate({ ...options, clients: { listen: addressInUse } })).rejects.toMatchObject({ code: 'address' })

  // These two failures have not left the data directory locked. `despiteSpawns` retries only if the port is in use,
  // which another test's child process can cause for a moment.
  const withoutClients = await despiteSpawns(async () => replicate(options))
  await withoutClients.close()
})

test('a process loads neither SQLite nor TLS, and exits without closing its client', async () => {
  const { address } = await startRealMember()
  // The program prints the first event, and which of the two modules it has loaded. The timer is unreferenced, so only
  // the subscription keeps the process alive until then.
  const program = `
    import { connect } from 'synod'
    const client = connect(['${address}'], { timeout: 30_000 })
    const events = client.subscribe()
    setTimeout(() => client.commands.add('entry'), 500).unref()
    for await (const { event } of events) {
      console.log(event, process.moduleLoadList.filter((name) => /^NativeModule (sqlite|tls)$/.test(name)))
      break
    }`
  const flags = ['-C', '@synod/source', '--input-type=module', '-e', program]

  const { stdout } = await promisify(execFile)(process.execPath, flags, { cwd: import.meta.dirname })

  expect(stdout).toBe('entry []\n')
})
