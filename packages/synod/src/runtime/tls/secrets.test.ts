import { inspect } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { deriveKeys, secretsIn } from './secrets.ts'

const first = 'a'.repeat(32)
const second = 'b'.repeat(32)

test('only a missing property means that there is no secret', () => {
  expect(secretsIn({})).toBeUndefined()
})

test.each([
  { form: 'an array', secret: [first, `${second}\n`] },
  { form: 'text with a comma', secret: `${first} , ${second}` },
  { form: 'the lines of a file from Windows', secret: `\uFEFF${first}\r\n\r\n${second}\r\n` },
])('a list can be $form', ({ secret }) => {
  expect(secretsIn({ secret })).toEqual([first, second])
})

test.each([
  { secret: undefined, message: 'secret is undefined: check the environment variable' },
  { secret: null, message: 'secret is null' },
  { secret: ' \n', message: 'secret is empty' },
  { secret: [], message: 'secret is an empty list' },
  { secret: [first, undefined], message: 'secret: entry 2 of 2 is undefined' },
  { secret: `,${first}`, message: 'secret: entry 1 of 2 is empty' },
  { secret: first.slice(1), message: 'secret has fewer than 32 characters. Generate one with `openssl rand -hex 32`' },
  { secret: `${first} aaaa`, message: 'fewer than 32 characters (commas and white space separate secrets)' },
  { secret: Buffer.from(first), message: "must be a string: to read a file, use readFileSync(path, 'utf8')" },
])('an invalid secret is refused without being shown: $message', ({ secret, message }) => {
  expect(() => secretsIn({ secret })).toThrow(message)
  expect(() => secretsIn({ secret })).not.toThrow('aaaa')
})

// Members of different releases must derive the same keys. The values are from `openssl kdf … HKDF`.
test.each([
  { role: 'member', id: '6cce82fb3b844d30', key: '8566a075110827ae3f152d5fe78bbf96445f5243cb2f78c75d188c5c8d365ccd' },
  { role: 'client', id: 'a371bc5eeb381ce9', key: '6b59f62e36fdf6f6f8bd55863e7c94c8637fdd7a6fc325f6a4d31998b8b85928' },
] as const)('the $role key of a secret never changes', ({ role, id, key }) => {
  const [derived] = deriveKeys([first], role)

  expect(derived?.id).toBe(id)
  expect(derived?.value.export().toString('hex')).toBe(key)
})

test('printing a key shows no bytes', () => {
  expect(inspect(deriveKeys([first], 'member'), { depth: Infinity, showHidden: true })).not.toMatch(/Buffer|aaaa/)
})

test('a secret is refused on a runtime without pre-shared keys', () => {
  Object.assign(process.versions, { bun: '1.5.0' })
  onTestFinished(() => void Reflect.deleteProperty(process.versions, 'bun'))

  expect(() => deriveKeys([first], 'member')).toThrow('which the runtime Bun lacks')
})
