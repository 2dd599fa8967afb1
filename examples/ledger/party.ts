import { once } from 'node:events'
import { replicate } from 'synod'
import { createLedger } from './machine.ts'

/** What all parties have agreed on. Each record is by the party's name, and all keys are public. */
export interface Agreement {
  readonly members: Readonly<Record<string, string>>
  readonly clientAddresses: Readonly<Record<string, string>>
  readonly memberKeys: Readonly<Record<string, string>>
  readonly ownerKeys: Readonly<Record<string, string>>
}

/** What one party's process is given. It has no private key of another party. */
export interface Settings {
  readonly name: string
  readonly data: string
  readonly memberKey: string
  /** Where its member listens for clients. */
  readonly listen: string
  readonly agreement: Agreement
}

/** Waits for the first message from main.ts. This process ends when that one does. */
export async function receiveSettings(): Promise<unknown> {
  process.once('disconnect', () => process.exit())

  const [settings] = await once(process, 'message')
  return settings
}

/** Returns once the member serves. */
export async function startMember({ name, data, memberKey, listen, agreement }: Settings) {
  const member = await replicate({
    node: name,
    data,
    members: agreement.members,
    engine: 'pbft',
    signing: { key: memberKey, publicKeys: agreement.memberKeys },
    clients: { listen },
    machine: createLedger(agreement.ownerKeys),
  })

  // A read succeeds only once the cluster has formed.
  await member.read()
  return member
}
