import { generateKeyPairSync, randomBytes } from 'node:crypto'
import type { KeyObject } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { runCommandInProcess, temporaryFolder } from '../../test/fixtures/processes.ts'
import { Jwt } from '../users/jwt.ts'
import { authSettingsOf, type AuthSettings } from './auth-settings.ts'
import { UsageError } from '../base/exit.ts'
import { UnavailableFile } from '../base/input.ts'

// Goal: a member starts only with JWT keys that work and that others cannot guess. Method: key files of each kind.

const folder = temporaryFolder()
afterAll(() => folder[Symbol.dispose]())

/** Writes the private key as NAME.key, and the public key in three formats as NAME.pub, NAME.der and NAME.jwk. */
function writePair(name: string, { publicKey, privateKey }: { publicKey: KeyObject; privateKey: KeyObject }): void {
  const files = {
    key: privateKey.export({ type: 'pkcs8', format: 'pem' }),
    pub: publicKey.export({ type: 'spki', format: 'pem' }),
    der: publicKey.export({ type: 'spki', format: 'der' }),
    jwk: JSON.stringify(publicKey.export({ format: 'jwk' })),
  }
  for (const [ending, content] of Object.entries(files)) writeFileSync(join(folder.path, `${name}.${ending}`), content)
}

writePair('rsa', generateKeyPairSync('rsa', { modulusLength: 2048 }))
writePair('weak', generateKeyPairSync('rsa', { modulusLength: 1024 }))
writePair('ec', generateKeyPairSync('ec', { namedCurve: 'P-256' }))
writePair('other', generateKeyPairSync('ec', { namedCurve: 'P-256' }))
writePair('ed', generateKeyPairSync('ed25519'))
const secrets = { empty: '', blank: '\n'.repeat(40), short: 'secret', secret: randomBytes(32) }
for (const [name, content] of Object.entries(secrets)) writeFileSync(join(folder.path, name), content)

/** The value of `--auth-token`, with the key files' full paths. */
const authToken = (options: string): string => `jwt,sign-method=${options.replaceAll('-key=', `-key=${folder.path}/`)}`

/** The JWT settings that a member derives from these options of `--auth-token`. */
const jwtSettings = (options: string): AuthSettings['jwt'] =>
  authSettingsOf({ authTokenTtl: 300, bcryptCost: 10, authToken: authToken(options) }).jwt

test.each([
  'HS256,priv-key=secret',
  // Any file that is long enough and is not public can serve as a shared secret, even a private key.
  'HS512,priv-key=rsa.key',
  'RS256,priv-key=rsa.key,pub-key=rsa.pub',
  'PS512,priv-key=rsa.key',
  'ES256,priv-key=ec.key,pub-key=ec.pub',
  'EdDSA,priv-key=ed.key,pub-key=ed.pub',
])('%s is accepted, and the member reads its own tokens', (options) => {
  const jwt = new Jwt(jwtSettings(options) ?? expect.unreachable())
  const authRevision = 1
  const now = 0

  const token = jwt.make('root', authRevision, now) ?? expect.unreachable()

  expect(jwt.read(token, now)).toMatchObject({ username: 'root' })
})

test.each([
  ['HS256,priv-key=empty', 'is empty'],
  ['HS256,priv-key=blank', 'is empty'],
  ['HS256,priv-key=short', 'has only 6 of the required 32 bytes'],
  ['HS256,pub-key=rsa.pub', 'needs a shared secret in priv-key'],
  ['HS256,priv-key=rsa.pub', 'is a public key'],
  ['HS256,priv-key=rsa.der', 'is a public key'],
  ['HS256,priv-key=rsa.jwk', 'is a public key'],
  ['ES256,priv-key=ec.key,pub-key=other.pub', 'is not the public key of priv-key'],
  ['ES384,priv-key=ec.key', 'needs an EC key on curve P-384'],
  ['ES256,pub-key=ed.pub', 'is a key of type ed25519'],
  ['EdDSA,priv-key=ec.key,pub-key=ed.pub', 'needs an Ed25519 key'],
  ['RS256,priv-key=weak.key', 'needs an RSA key of at least 2048 bits'],
  ['RS256,priv-key=rsa.pub', 'is not an unencrypted private key'],
  ['RS256,ttl', 'expected an option as name=value'],
])('%s is refused: %s', (options, message) => {
  expect(() => jwtSettings(options)).toThrow(UsageError)
  expect(() => jwtSettings(options)).toThrow(message)
})

test('a missing key file is reported as unavailable', () => {
  expect(() => jwtSettings('RS256,priv-key=missing')).toThrow(UnavailableFile)
  expect(() => jwtSettings('RS256,priv-key=missing')).toThrow('cannot be read')
})

test('doctor also reports an empty key file', async () => {
  const args = ['--data-dir', join(folder.path, 'data'), '--auth-token', authToken('HS256,priv-key=empty')]
  expect(await runCommandInProcess(['doctor', ...args])).toMatchObject({
    code: 1,
    stdout: expect.stringContaining('is empty'),
  })
})
