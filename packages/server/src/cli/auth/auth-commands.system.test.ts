import { expect, test } from 'vitest'
import { startedNode } from '../../../test/fixtures/started-node.ts'
import { run, runCommandInProcess } from '../../../test/fixtures/processes.ts'
import { scenarios } from '../../../test/conformance/transcript.ts'

// Goal: `user`, `role` and `auth` work as in etcdctl, and a missing login is explained.
//
// `run` runs a `synod` command in a process of its own. `startedNode` gives a server with the real API, but with a fake
// replica in place of a cluster. A low `bcryptCost` makes logins fast.

test('users, roles and authentication are managed, and used, as with etcdctl', async () => {
  const node = await startedNode({ bcryptCost: 4 })

  // Each line of the transcript has etcdctl's arguments, exit code and output. Keep the lines about users, roles and
  // logins, except for the `health` and `status` commands among them.
  const [scenario] = scenarios('cli')
  const lines = (scenario?.lines ?? []).filter(({ args = [] }) => /^(user|role|auth|--user=.*)$/.test(args[0] ?? ''))
  const managementLines = lines.filter(({ args = [] }) => !args.includes('health') && !args.includes('status'))
  expect(managementLines.length).toBeGreaterThan(20)

  for (const { args = [], code, stdout = '' } of managementLines) {
    // etcdctl takes flags before the command, and synod after it.
    const flags = args.filter((arg) => arg.startsWith('--'))
    const words = args.filter((arg) => !arg.startsWith('--'))
    const ended = await runCommandInProcess([...words, ...flags, '--endpoints', node.url])
    expect(ended.stdout, args.join(' ')).toBe(stdout)
    expect(ended.code === 0, `success of ${args.join(' ')}`).toBe(code === 0)
  }
})

test('user add --no-password asks for no password, also beside the login option --password', async () => {
  const node = await startedNode({ bcryptCost: 4 })
  const synod = async (words: string) => runCommandInProcess([...words.split(' '), '--endpoints', node.url])
  for (const words of ['user add app --no-password', 'user add root:pw', 'user grant-role root root', 'auth enable'])
    expect(await synod(words)).toMatchObject({ code: 0 })

  // `web:` has an empty password.
  expect(await synod('user add web:')).toMatchObject({ code: 2, stderr: expect.stringContaining('password is empty') })

  const added = await synod('user add web --user root --password pw --no-password')
  expect(added).toMatchObject({ code: 0, stdout: 'User web created\n' })
  expect((await synod('get k --user web:any')).stderr).toMatch(/authentication failed|no password/)
})

test('a user without a password is refused before anything is sent', async () => {
  const { code, stderr } = await run(['get', 'k', '--user', 'web', '--endpoints', 'http://127.0.0.1:1'])
  expect(code).toBe(2)
  expect(stderr).toContain('SYNOD_PASSWORD')
})

test('without a user, status reports the missing login instead of an unresponsive member', async () => {
  const node = await startedNode({ bcryptCost: 4 })
  const endpoints = ['--endpoints', node.url]
  for (const words of ['user add root:pw', 'user grant-role root root', 'auth enable'])
    expect(await runCommandInProcess([...words.split(' '), ...endpoints])).toMatchObject({ code: 0 })

  const hint = /authentication is enabled: .*--user/
  expect(await runCommandInProcess(['get', 'k', ...endpoints])).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(hint),
  })

  const { stdout } = await runCommandInProcess(['status', ...endpoints])
  expect(stdout).toMatch(hint)
  expect(stdout).not.toMatch(/silent|does not respond/)

  const doctor = await runCommandInProcess(['doctor', ...endpoints])
  expect(doctor).toMatchObject({ code: 1, stdout: expect.stringContaining('give --user NAME:PASSWORD') })
})
