/** The process of Mallory. Her member takes part in PBFT, but she lies to clients, and tries to take Alice's money. */
import { once } from 'node:events'
import { connect, Rejected } from 'synod'
import { LyingPort } from './lying-port.ts'
import type { Ledger } from './machine.ts'
import { receiveSettings, startMember, type Settings } from './party.ts'
import { exchange, messageOf } from './wire.ts'

export interface MallorySettings extends Settings {
  /** The private key of her own account. */
  readonly ownerKey: string
}

const settings = (await receiveSettings()) as MallorySettings
const { agreement, listen, memberKey, ownerKey } = settings
const member = await startMember(settings)

// Her real member listens at an address that she keeps to herself, `listen`. At the address that clients know, she runs
// a `LyingPort`, which keeps their requests and sends false responses. Those need the cluster's ID, which her member
// tells her when it welcomes a connection. `exchange` sends a request, and waits for a message of the given types.
const noRequest = ''
const welcome = await exchange(listen, noRequest, ['welcome'])
const port = new LyingPort(String(welcome.head['cluster']), memberKey)
await port.listen(agreement.clientAddresses['mallory'] ?? '')

// A client sends each signed batch of commands to all members that it has reached, so she gets Alice's payment.
// She looks for it each time that the parent process asks her to begin, and responds 'waiting' until she has it.
let payment: string | undefined
while (payment === undefined) {
  process.send?.('waiting')
  await once(process, 'message')
  payment = port.batches.find((batch) => batch.includes('"to":"mallory"'))
}

async function outcomeOf(call: Promise<string>): Promise<string> {
  try {
    return await call
  } catch (error) {
    if (error instanceof Rejected) return `rejected: ${error.message}`
    throw error
  }
}

/** Asks her member to put a batch into the log, unless it is there already. */
async function propose(batch: string): Promise<string> {
  // `vouch` is the request of a signing client. With `proposes`, the member submits the batch itself.
  const request = messageOf({ type: 'vouch', id: 1, about: 'commands', proposes: true }, batch)
  const { head, value } = await exchange(listen, request, ['result', 'error'])

  // The only valid batch that she has is Alice's payment, which has already been applied.
  if (head['type'] === 'result') return 'it is known, and is not applied again'
  return `rejected: ${(JSON.parse(value) as Error).message}`
}

const theft = { id: 'theft', from: 'alice', to: 'mallory', amount: 50 }
const signing = { key: ownerKey, publicKeys: agreement.memberKeys }
const client = connect<Ledger>(Object.values(agreement.clientAddresses), { signing })

// She raises the amount, and changes the IDs of the client and the transfer, so that it does not count as a repetition.
const altered = payment.replace(/"id":"[\w-]+"/g, '"id":"theft"').replace('"amount":10', '"amount":50')

process.send?.([
  `Her member proposes a transfer: ${await outcomeOf(member.commands.transfer(theft))}`,
  `She signs one with her own key: ${await outcomeOf(client.commands.transfer(theft))}`,
  `She alters Alice's signed payment: ${await propose(altered)}`,
  `She replays that payment: ${await propose(payment)}`,
])
