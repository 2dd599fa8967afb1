import { expect, test } from 'vitest'
import {
  hitCounter,
  HitCounterCluster,
  SigningKeys,
  type CounterOptions,
} from '../fixtures/replicate/hit-counter-cluster.ts'

// `replicate` refuses invalid options with a message that says what is wrong. Each row changes the valid options of
// member a. `among` names the members of its cluster, one letter each.

interface Row {
  readonly mistake: string
  readonly options: Partial<CounterOptions> & { readonly among?: string }
  readonly message: RegExp | string
}

test.each<Row>([
  { mistake: 'an unknown name', options: { node: 'x' }, message: /^node: x is not one of the members \(a, b\)$/ },
  {
    mistake: 'a name with a space',
    options: { members: { 'a b': 'localhost:1' } },
    message: /^"a b" is not a valid member name/,
  },
  {
    mistake: 'an address without a port',
    options: { members: { a: 'localhost' } },
    message: /^members.a: localhost is not host:port$/,
  },
  {
    mistake: 'another host without TLS',
    options: { members: { a: '10.0.0.1:7001' } },
    message: /^10.0.0.1:7001 is not a loopback address: .*`tls`/,
  },
  {
    mistake: 'a public port without TLS',
    options: { listen: '0.0.0.0:7001' },
    message: /^0.0.0.0:7001 is not a loopback address/,
  },
  { mistake: 'no data directory', options: { data: undefined as never }, message: /^data must be a non-empty string/ },
  { mistake: 'data in memory', options: { data: ':memory:' }, message: /^data: `:memory:` is not supported/ },
  { mistake: 'a tilde in `data`', options: { data: '~/shop' }, message: /^data: the `~` in ~\/shop is expanded only/ },
  {
    mistake: 'an array of members',
    options: { members: ['localhost:1'] as never },
    message: /^members must be an object$/,
  },
  { mistake: 'no machine', options: { machine: undefined as never }, message: /^machine must be an object/ },
  {
    mistake: 'a machine without `apply`',
    options: { machine: { initial: hitCounter.initial } as never },
    message: /^machine\.apply must be a function$/,
  },
  {
    mistake: 'a function as the log',
    options: { log: (() => undefined) as never },
    message: /^log must be an object with the methods/,
  },
  { mistake: 'a negative timeout', options: { timeout: -5 }, message: /^timeout must be a positive number, not -5$/ },
  {
    mistake: 'a fractional priority',
    options: { leaderPriority: 0.5 },
    message: /^leaderPriority must be an integer from 0 to 1000, not 0.5$/,
  },
  {
    mistake: 'a priority with PBFT',
    options: { leaderPriority: 1, engine: 'pbft' },
    message: /^leaderPriority: pbft rotates leadership/,
  },
  {
    mistake: 'an invalid certificate',
    options: { tls: { cert: 'x', key: 'y', ca: 'z' } },
    message: /^tls: cert, key and ca must be valid/,
  },
  {
    mistake: '`restore` without `snapshot`',
    options: { machine: { ...hitCounter, restore: () => ({ hits: 0 }) } },
    message: /define both/,
  },
])('invalid options are explained: $mistake', async ({ options, message }) => {
  const cluster = await HitCounterCluster.create()

  await expect(cluster.start('a', { among: 'ab', ...options })).rejects.toThrow(message)
})

const keys = new SigningKeys('abcd')
const signing = keys.signingOf('a')

test.each<Row>([
  {
    mistake: 'no keys',
    options: {},
    message: "signing: pbft needs every member's public key, but the key for a is missing",
  },
  { mistake: 'another member’s key', options: { signing: keys.signingOf('b') }, message: 'signing.key does not match' },
  {
    mistake: 'a malformed key',
    options: { signing: { ...signing, key: 'secret' } },
    message: 'signing.key is not a valid key',
  },
  {
    mistake: 'joining as the fourth member',
    options: { signing, join: true },
    message: 'pbft needs 5 to 13 members, including the joining one, but the list has 4',
  },
  {
    mistake: 'effects',
    options: { signing, perform: async () => undefined },
    message: 'perform: with pbft there are no effects',
  },
  { mistake: 'three members', options: { among: 'abc' }, message: 'pbft needs 4 to 13' },
])('invalid PBFT options are explained: $mistake', async ({ options, message }) => {
  const cluster = await HitCounterCluster.create()

  await expect(cluster.start('a', { among: 'abcd', engine: 'pbft', ...options })).rejects.toThrow(message)
})

test('signing keys are refused without PBFT', async () => {
  const cluster = await HitCounterCluster.create()

  await expect(cluster.start('a', { among: 'abc', signing })).rejects.toThrow('only the pbft engine')
})
