import { expect, test } from 'vitest'
import { dialProblem } from './dial.ts'

test("a member without a certificate names the library's options, unless it was given another setting", () => {
  const address = { host: '127.0.0.1', port: 7001, secure: true }

  expect(dialProblem(address, undefined)).toMatch(/no certificate \(set `secret` or `tls`\)$/)
  expect(dialProblem(address, undefined, '--peer-cert-file')).toMatch(/no certificate \(--peer-cert-file\)$/)
})
