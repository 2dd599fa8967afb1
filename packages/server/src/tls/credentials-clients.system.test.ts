import { X509Certificate } from 'node:crypto'
import type { AddressInfo } from 'node:net'
import { connect, createServer } from 'node:tls'
import { expect, onTestFinished, test } from 'vitest'
import { silent } from '../../test/fixtures/one-node.ts'
import { withoutSubject } from '../../test/fixtures/certificates.ts'
import { acceptAny, authority, writeTlsFiles } from '../../test/fixtures/tls/tls-files.ts'
import { Credentials } from './credentials.ts'
import type { TlsSettings } from '../config/tls/tls-settings.ts'

// What a port refuses from the other side of a connection, although its CA is trusted: a name that is not allowed, and
// renegotiation. `writeTlsFiles` writes the port's own valid certificate, key and CA.

/** Why a port with these allow lists refuses the certificate. Undefined if it accepts it. */
function refusalOf(certificate: X509Certificate, allowLists: Partial<TlsSettings>): string | undefined {
  const { settings } = writeTlsFiles()
  const credentials = new Credentials({ ...settings, ...allowLists }, ['server'], acceptAny, silent)
  return credentials.refuses(certificate)
}

test('name restrictions apply in addition to the CA check', () => {
  const app = authority.parsed({ name: 'app', hosts: ['app.example'] }).x509
  const other = authority.parsed({ name: 'other', hosts: ['other.example'] }).x509

  expect(refusalOf(other, {})).toBeUndefined()
  expect(refusalOf(app, { allowedNames: ['app', 'cron'] })).toBeUndefined()
  expect(refusalOf(other, { allowedNames: ['app', 'cron'] })).toContain('"other", not app or cron')
  expect(refusalOf(app, { allowedHosts: ['app.example'] })).toBeUndefined()
  expect(refusalOf(other, { allowedHosts: ['app.example'] })).toContain('does not name app.example')
})

test('a certificate with an empty subject is accepted, unless names are restricted', () => {
  const nameless = new X509Certificate(withoutSubject)

  expect(refusalOf(nameless, {})).toBeUndefined()
  expect(refusalOf(nameless, { allowedNames: [''] })).toBe('its certificate has no common name')
  expect(refusalOf(nameless, { allowedHosts: ['app.example'] })).toContain('does not name app.example')
})

/** Connects with TLS 1.2, and asks to renegotiate. Returns the error, or null if the server has agreed. */
async function tryToRenegotiate(port: number): Promise<Error | null> {
  return new Promise((resolve) => {
    const options = { port, host: '127.0.0.1', rejectUnauthorized: false, maxVersion: 'TLSv1.2' } as const
    const socket = connect(options, () => void socket.renegotiate({}, resolve))
    socket.on('error', resolve)
    onTestFinished(() => void socket.destroy())
  })
}

test('a TLS 1.2 client cannot renegotiate, before or after a renewal', async () => {
  const credentials = writeTlsFiles().open()
  const server = createServer(credentials.options())
  onTestFinished(() => void server.close())
  credentials.onRenewed(() => server.setSecureContext(credentials.options()))
  await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve))
  const { port } = server.address() as AddressInfo
  const refusal = { message: expect.stringContaining('no renegotiation') }

  expect(await tryToRenegotiate(port)).toMatchObject(refusal)
  credentials.reload()
  expect(await tryToRenegotiate(port)).toMatchObject(refusal)
})
