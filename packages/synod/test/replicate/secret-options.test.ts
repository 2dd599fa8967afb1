import { expect, test } from 'vitest'
import { readConfig } from '../../src/libsql/startup/config.ts'
import { connect } from '../../src/replicate/clients/connect.ts'
import { parseOptions } from '../../src/replicate/setup/parsed-options.ts'

const secret = 'm'.repeat(32)
const clientSecret = 'c'.repeat(32)
const listen = '0.0.0.0:8001'
const tls = { cert: 'cert', key: 'key', ca: 'ca' }
const tlsFiles = { certFile: 'cert', keyFile: 'key', caFile: 'ca' }
const cluster = { node: 'a', data: 'data', members: { a: '127.0.0.1:7001' } }
const machine = { initial: () => 0, apply: () => 0 }

test('with a secret, a member may listen beyond loopback', () => {
  const members = { a: '10.0.0.1:7001' }

  const parsed = parseOptions({ ...cluster, machine, members, secret, clients: { listen, secret: clientSecret } })

  expect(parsed).toMatchObject({ urls: { a: 'https://10.0.0.1:7001' }, clients: { url: 'https://10.0.0.1:8001' } })
})

test.each([
  { options: { secret: undefined }, message: 'secret is undefined' },
  { options: { secret: '', insecure: true }, message: 'secret is empty' },
  { options: { secret, insecure: true }, message: 'remove `insecure`' },
  { options: { secret, tls }, message: '`secret` replaces certificates' },
  { options: { secret, tlsFiles }, message: '`secret` replaces certificates' },
  { options: { members: { a: '10.0.0.1:7001' } }, message: 'give the members a `secret`' },
  { options: { secret, clients: { listen, secret: undefined } }, message: 'clients.secret is undefined' },
  { options: { secret, clients: { listen, insecure: true } }, message: 'set `clients.secret` instead' },
  { options: { clients: { listen, secret: clientSecret } }, message: 'clients.secret needs `secret`' },
  { options: { secret, clients: { listen, secret: `${clientSecret},${secret}\n` } }, message: 'must differ' },
])('replicate and createClient refuse their options: $message', ({ options, message }) => {
  expect(() => parseOptions({ ...cluster, machine, ...options })).toThrow(message)
  expect(() => readConfig({ ...cluster, ...options })).toThrow(message)
})

test('a single member of createClient refuses an undefined secret too', () => {
  expect(() => readConfig({ data: 'data', secret: undefined })).toThrow('secret is undefined')
})

test('PBFT refuses a secret', () => {
  expect(() => parseOptions({ ...cluster, machine, engine: 'pbft', secret })).toThrow('secret: with pbft')
})

test.each([
  { options: { secret: undefined }, message: 'secret is undefined' },
  { options: { secret, tlsFiles }, message: '`secret` replaces certificates' },
  { options: { secret, signing: { key: '', publicKeys: {} } }, message: '`signing` is for pbft' },
])('connect refuses its options: $message', ({ options, message }) => {
  expect(() => connect(['127.0.0.1:8001'], options)).toThrow(message)
})
