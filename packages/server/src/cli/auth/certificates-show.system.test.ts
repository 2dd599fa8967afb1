import { writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { certificateFolder } from '../../../test/fixtures/auth/certificate-folder.ts'
import { TestAuthority, withoutSubject, writePair } from '../../../test/fixtures/certificates.ts'
import { runCommandInProcess } from '../../../test/fixtures/processes.ts'

// Goal: `certificates show` describes certificates, and explains files that are not valid ones.
//
// `certificateFolder` gives an empty directory, in which `create` runs `certificates create`. `TestAuthority` is a CA
// that issues certificates with any content, and `writePair` saves one with its key.

// Member a has one address. Member b has a host name and an IPv6 address.
const members = ['--members', 'a=10.0.0.1,b=b.example,b=fd00::2']

test('certificates show prints subject and validity, and fails for an invalid certificate', async () => {
  const { create, path } = certificateFolder()
  await create(...members)

  const files = [`${path}/ca.crt`, `${path}/members/b/peer.crt`]
  const { code, stdout } = await runCommandInProcess(['certificates', 'show', ...files])
  expect(code).toBe(0)
  // The last column has the whole days that are left of a year.
  expect(stdout).toMatch(/members\/b\/peer.crt +peer +b +Synod authority .*member b, b.example, fd00::2 .* 364$/m)

  // Valid from three days ago until one day ago. `daysLeft` is rounded down, so slightly less than -1 becomes -2.
  const expired = writePair(path, 'old', new TestAuthority().issue({ from: -3, to: -1 }))
  const json = await runCommandInProcess(['certificates', 'show', '--json', expired.cert])
  expect(json.code).toBe(1)
  expect(JSON.parse(json.stdout)).toMatchObject({
    certificates: [{ valid: false, daysLeft: expect.closeTo(-2, 0) as number }],
  })

  expect((await runCommandInProcess(['certificates', 'show', expired.key])).stderr).toContain(
    'contains no certificate in PEM',
  )
  expect((await runCommandInProcess(['certificates', 'show', path])).stderr).toContain('is a directory')

  writeFileSync(`${path}/nameless.crt`, withoutSubject)
  const nameless = await runCommandInProcess(['certificates', 'show', `${path}/nameless.crt`])
  expect(nameless.stdout).toMatch(/nameless.crt +client +- +- +- /)
})
