/**
 * A ledger among four parties, one of whom lies. This process plays the account owners. See README.md.
 *
 *     npx node examples/ledger/main.ts [FIRST_PORT]
 */
import { connect, type MachineClient } from 'synod'
import { names, startCluster, type Name } from './cluster.ts'
import type { Ledger } from './machine.ts'

const firstPort = Number(process.argv[2] ?? 7001)
if (!Number.isInteger(firstPort) || firstPort < 1) throw new Error('usage: node main.ts [FIRST_PORT]')

// `agreement` is what all parties know about the cluster, such as the members' addresses and public keys.
const { agreement, ownerKeyOf, attemptThefts } = await startCluster(firstPort)
console.log('Alice, Bob, Carol and Mallory each run a member, and each have 100. Mallory lies.')

const timeout = 60_000

/**
 * A signing client signs its calls with its owner's key, and believes only responses that enough members have signed.
 */
function clientOf(name: Name): MachineClient<Ledger> {
  const signing = { key: ownerKeyOf(name), publicKeys: agreement.memberKeys }
  return connect<Ledger>(Object.values(agreement.clientAddresses), { signing, timeout })
}

const alice = clientOf('alice')
const bob = clientOf('bob')

console.log('\nMallory tells the signing clients that each payment has failed, but they do not believe her.')
const payment = { id: 'invoice-1', from: 'alice', to: 'mallory', amount: 10 }
console.log(`  Alice pays Mallory 10 as invoice-1: ${await alice.commands.transfer(payment)}`)

// After an `Unknown` or a restart, it is safe to send a transfer again. An ID belongs to its signer.
console.log(`  Alice sends invoice-1 again: ${await alice.commands.transfer(payment)}`)
const bobsPayment = { id: 'invoice-1', from: 'bob', to: 'carol', amount: 25 }
console.log(`  Bob pays Carol 25 as his own invoice-1: ${await bob.commands.transfer(bobsPayment)}`)

console.log("\nMallory tries to take Alice's money.")
let attempts = await attemptThefts()
while (attempts === 'waiting') {
  // Mallory's thefts need a copy of Alice's signed payment, and she has not seen one yet. On a busy machine, it may
  // have been made before Alice's client reached her. So Alice sends it again.
  await alice.commands.transfer(payment)
  attempts = await attemptThefts()
}
for (const attempt of attempts) console.log(`  ${attempt}`)

console.log('\nMallory tells every client that every balance is 1000000.')
const trusting = connect<Ledger>([agreement.clientAddresses['mallory'] ?? ''], { timeout })
console.log(`  A client without signing, at her member: ${await balancesSeenBy(trusting)}`)
console.log(`  A client with signing: ${await balancesSeenBy(bob)}`)

async function balancesSeenBy({ queries }: MachineClient<Ledger>): Promise<string> {
  const balances = await Promise.all(names.map(async (name) => `${name} ${await queries.balance(name)}`))
  return balances.join(', ')
}

process.exit()
