import { createPrivateKey, createPublicKey } from 'node:crypto'
import type { NodeId, Signs } from 'synod'
import { signPayment } from 'synod/chain'
import {
  defaultDelegatedProofOfStakeOptions,
  DelegatedProofOfStake,
  delegatedProofOfStakeCodec,
} from 'synod/delegated-proof-of-stake'
import { defaultProofOfStakeOptions, ProofOfStake, proofOfStakeCodec } from 'synod/proof-of-stake'
import { defaultProofOfWorkOptions, ProofOfWork, proofOfWorkCodec } from 'synod/proof-of-work'
import { Ed25519Signatures, runParticipant, type RunningParticipant } from 'synod/runtime'
import type { MachineEnvironment } from '../../packages/synod/src/runtime/participant-options.ts'
import { dateOn } from './chain-clock.ts'
import type { NodeSettings, Report, Request } from './node-messages.ts'

// One node of a blockchain, which its parent process controls. The first argument is its `NodeSettings` as JSON.

type ChainNode = ProofOfWork | ProofOfStake | DelegatedProofOfStake

const settings = JSON.parse(process.argv[2] ?? '') as NodeSettings
let { unreachable, clock } = settings

function signaturesOf(name: string): Signs {
  const publicKeys = Object.entries(settings.privateKeys).map(([id, key]) => [id, createPublicKey(key)] as const)
  return new Ed25519Signatures(createPrivateKey(settings.privateKeys[name] ?? ''), Object.fromEntries(publicKeys))
}

/** Adds signatures and the chain's clock to an environment, and makes it lose the messages to unreachable nodes. */
function adaptEnvironment<Message, Durable>(
  env: MachineEnvironment<Message, Durable>,
): MachineEnvironment<Message, Durable> & Signs {
  const signatures = signaturesOf(settings.node)
  const send = env.send.bind(env)
  const sendAhead = env.sendAhead.bind(env)
  const setTimer = env.setTimer.bind(env)

  return Object.assign(env, {
    sign: signatures.sign.bind(signatures),
    verify: signatures.verify.bind(signatures),
    date: () => dateOn(clock),
    setTimer: (timer: string, min: number, max: number) => setTimer(timer, min * clock.slowdown, max * clock.slowdown),
    send: (to: NodeId, message: Message) => (unreachable.includes(to) ? undefined : send(to, message)),
    sendAhead: (to: NodeId, message: Message) => (unreachable.includes(to) ? undefined : sendAhead(to, message)),
  })
}

async function start(): Promise<RunningParticipant<ChainNode>> {
  const { engine, time, responseBlocksMax, node, data, members, join } = settings
  const host = { node, data, members, group: 'test', segmentBytes: 256 * 1024, ...(join && { join }) }
  const rules = { blockInterval: 100, reward: 0, responseBlocksMax }
  const schedule = Object.keys(members)
  const stakes = Object.fromEntries(schedule.map((id) => [id, 32_000_000_000]))
  const balances = { alice: 10 }

  switch (engine) {
    case 'proof-of-work': {
      // A block takes 256 hashes, so four miners find one in about 100 ms.
      const options = { ...defaultProofOfWorkOptions, ...rules, genesis: { time, balances, bits: 0x2001_0000 } }
      return runParticipant({
        ...host,
        hashRate: 640,
        codec: proofOfWorkCodec,
        make: (env, nodes) => new ProofOfWork(adaptEnvironment(env), nodes, options),
      })
    }
    case 'proof-of-stake': {
      const genesis = { time, balances, stakes }
      const options = { ...defaultProofOfStakeOptions, ...rules, genesis, slotsPerEpoch: 4, absenceMax: Infinity }
      return runParticipant({
        ...host,
        codec: proofOfStakeCodec,
        make: (env, nodes) => new ProofOfStake(adaptEnvironment(env), nodes, options),
      })
    }
    case 'delegated-proof-of-stake': {
      const genesis = { time, balances, stakes, schedule }
      const options = { ...defaultDelegatedProofOfStakeOptions, ...rules, genesis, producers: schedule.length }
      return runParticipant({
        ...host,
        codec: delegatedProofOfStakeCodec,
        make: (env, nodes) => new DelegatedProofOfStake(adaptEnvironment(env), nodes, options),
      })
    }
  }
}

function handle(node: ChainNode, request: Request): Report {
  if (request.type === 'report') clock = request.clock
  if (request.type === 'cut') unreachable = request.unreachable
  if (request.type === 'pay') {
    const { chain } = node.state.ledger
    const order = { chain, from: 'alice', to: request.to, amount: 10, sequence: 1, expiry: 1_000_000 }
    node.pay(signPayment(order, signaturesOf('alice')))
  }

  return {
    blocks: node.state.applied.map(({ id }) => id),
    decided: node.state.decided.length,
    paid: ['bob', 'carol'].filter((account) => node.chain.ledger.account(account).balance > 0),
  }
}

const participant = await start()

process.on('message', (request: Request) => {
  const report = participant.call((node) => handle(node, request))
  process.send?.(report ?? 'not admitted')
})
process.on('disconnect', () => process.exit())

process.send?.('started')
