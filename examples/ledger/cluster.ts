import { fork, type ChildProcess } from 'node:child_process'
import { generateKeyPairSync } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { MallorySettings } from './mallory.ts'
import type { Agreement, Settings } from './party.ts'

export const names = ['alice', 'bob', 'carol', 'mallory'] as const
export type Name = (typeof names)[number]

export interface Cluster {
  readonly agreement: Agreement
  /** Returns the private key of this party's account. */
  readonly ownerKeyOf: (name: Name) => string
  /** Lets Mallory try to take Alice's money, and returns her report. She waits until she has seen a payment. */
  readonly attemptThefts: () => Promise<string[] | 'waiting'>
}

function byName<Value>(valueOf: (name: Name, index: number) => Value): Record<Name, Value> {
  return Object.fromEntries(names.map((name, index) => [name, valueOf(name, index)])) as Record<Name, Value>
}

function createKeys() {
  return generateKeyPairSync('ed25519', {
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
    publicKeyEncoding: { type: 'spki', format: 'pem' },
  })
}

/**
 * Starts a process for each party, on nine ports from `firstPort`: four for the members, four for their clients, and a
 * secret one for Mallory. The processes are killed, and their data is removed, when this process exits.
 */
export async function startCluster(firstPort: number): Promise<Cluster> {
  const address = (offset: number): string => `127.0.0.1:${firstPort + offset}`
  const secretAddress = address(2 * names.length)
  // Each party has two key pairs: one for its member's messages, and one for its account's payments.
  const memberKeys = byName(createKeys)
  const ownerKeys = byName(createKeys)
  const agreement = {
    members: byName((_, index) => address(index)),
    clientAddresses: byName((_, index) => address(names.length + index)),
    memberKeys: byName((name) => memberKeys[name].publicKey),
    ownerKeys: byName((name) => ownerKeys[name].publicKey),
  }

  // Without a handler, a signal would end this process without the `exit` event, which cleans up below.
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1))
  const folder = mkdtempSync(join(tmpdir(), 'synod-ledger-'))
  const processes = byName(startProcess)

  process.once('exit', () => {
    for (const name of names) processes[name].kill('SIGKILL')
    // A member that was just killed may still be writing.
    rmSync(folder, { recursive: true, force: true, maxRetries: 10 })
  })

  const settingsOf = (name: Name): Settings | MallorySettings => {
    const settings = { name, data: join(folder, name), memberKey: memberKeys[name].privateKey, agreement }
    if (name !== 'mallory') return { ...settings, listen: agreement.clientAddresses[name] }
    return { ...settings, listen: secretAddress, ownerKey: ownerKeys.mallory.privateKey }
  }
  // Each process responds to its settings once it has started.
  await Promise.all(names.map(async (name) => ask(processes[name], settingsOf(name))))

  return {
    agreement,
    ownerKeyOf: (name) => ownerKeys[name].privateKey,
    attemptThefts: async () => (await ask(processes.mallory, 'begin')) as string[] | 'waiting',
  }
}

function startProcess(name: Name): ChildProcess {
  const child = fork(join(import.meta.dirname, name === 'mallory' ? 'mallory.ts' : 'honest.ts'))

  // A process that exits has already printed why, for example because its port is in use.
  return child.once('exit', () => process.exit(1))
}

async function ask(child: ChildProcess, message: object | string): Promise<unknown> {
  child.send(message)

  const [response] = await once(child, 'message')
  return response
}
