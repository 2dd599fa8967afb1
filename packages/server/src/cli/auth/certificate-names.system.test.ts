import { X509Certificate } from 'node:crypto'
import type { AddressInfo } from 'node:net'
import { connect, createServer } from 'node:tls'
import fc from 'fast-check'
import { expect, onTestFinished, test } from 'vitest'
import { memberNamesIn, memberUri, namesHost } from 'synod/internal/runtime'
import { TestAuthority } from '../../../test/fixtures/certificates.ts'

// Goal: the member names and hosts that are written into a certificate are the ones read back from it. `TestAuthority`
// is a CA: `issue` returns a certificate and its key, and `parsed` also parses the certificate.

test('any member name can be read back from its certificate, and a host name is never taken for one', () => {
  const authority = new TestAuthority()
  const validName = /^[^\s=,/\\]{1,200}$/
  const names = fc.string({ unit: 'grapheme', minLength: 1, maxLength: 200 }).filter((name) => validName.test(name))
  fc.assert(
    fc.property(names, (name) => {
      const { x509 } = authority.parsed({ name, members: [name], hosts: ['synod.member.a', 'member'] })
      expect(memberNamesIn(x509)).toEqual([name])
    }),
    { numRuns: 30, examples: [['n'.repeat(200)]] },
  )

  // Host names that imitate a member's URI must not be read as one.
  const { x509 } = authority.parsed({ hosts: ['URI:synod:member:a', 'a, URI:synod:member:b'] })
  expect(memberNamesIn(x509)).toEqual([])
})

test("an apostrophe is escaped in a member's URI", () => {
  expect(memberUri("it's")).toBe('synod:member:it%27s')
})

test('a certificate names each kind of address, and passes a handshake', async () => {
  const authority = new TestAuthority()
  const addresses = ['127.0.0.1', '::1', '::ffff:10.1.2.3', 'fd00::a:0:1', 'kv.example']
  const { certificate, key } = authority.issue({ hosts: addresses })
  const x509 = new X509Certificate(certificate)
  expect(addresses.filter((host) => !namesHost(x509, host))).toEqual([])

  const server = createServer({ cert: certificate, key })
  onTestFinished(() => void server.close())
  await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve))
  const { port } = server.address() as AddressInfo
  const socket = connect({ host: '127.0.0.1', port, ca: authority.pem })
  await new Promise<void>((resolve, reject) => {
    socket.on('secureConnect', resolve)
    socket.on('error', reject)
  })

  expect(socket.authorized).toBe(true)
  socket.destroy()
})
