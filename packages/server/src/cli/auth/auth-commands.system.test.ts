import { spawn } from 'node:child_process'
import { expect, onTestFinished, test } from 'vitest'
import { OneNode } from '../../../test/fixtures/one-node.ts'
import { main, run, runHere } from '../../../test/fixtures/processes.ts'
import { scenarios } from '../../../test/conformance/transcript.ts'

// Goal: `user`, `role` and `auth` work as in etcdctl. Method: run etcdctl's recorded commands with `synod`, and compare
// the output.
//
// `runHere` runs a `synod` command in this process, and returns its exit code and output. `run` does so in a process of
// its own. `OneNode` gives a server with the real API, but with a fake replica in place of a cluster. A low
// `bcryptCost` makes logins fast.

test('users, roles and authentication are managed, and used, as with etcdctl', async () => {
  const node = await new OneNode({ bcryptCost: 4 }).start()
  onTestFinished(() => node.stop())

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
    const ended = await runHere([...words, ...flags, '--endpoints', node.url])
    // The arguments are included so that a failure names its command.
    expect([args, ended.stdout, ended.code === 0]).toEqual([args, stdout, code === 0])
  }
})

test('user add --no-password asks for no password, also beside the login option --password', async () => {
  const node = await new OneNode({ bcryptCost: 4 }).start()
  onTestFinished(() => node.stop())
  const synod = async (words: string) => runHere([...words.split(' '), '--endpoints', node.url])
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
  const node = await new OneNode({ bcryptCost: 4 }).start()
  onTestFinished(() => node.stop())
  const endpoints = ['--endpoints', node.url]
  for (const words of ['user add root:pw', 'user grant-role root root', 'auth enable'])
    expect(await runHere([...words.split(' '), ...endpoints])).toMatchObject({ code: 0 })

  const hint = /authentication is enabled: .*--user/
  expect(await runHere(['get', 'k', ...endpoints])).toMatchObject({ code: 1, stderr: expect.stringMatching(hint) })

  const { stdout } = await runHere(['status', ...endpoints])
  expect(stdout).toMatch(hint)
  expect(stdout).not.toMatch(/silent|does not respond/)

  const doctor = await runHere(['doctor', ...endpoints])
  expect(doctor).toMatchObject({ code: 1, stdout: expect.stringContaining('give --user NAME:PASSWORD') })
})

/** Runs a command in a terminal (util-linux's `script`), types each answer after its prompt, and returns the screen. */
async function inTerminal(args: readonly string[], ...inputs: string[]): Promise<{ code: unknown; shown: string }> {
  const words = [process.execPath, main, ...args].map((word) => `'${word}'`).join(' ')
  const child = spawn('script', ['-qfec', words, '/dev/null'], { stdio: ['pipe', 'pipe', 'inherit'] })
  const ended = new Promise((resolve) => {
    child.on('close', resolve)
  })
  let shown = ''
  for await (const piece of child.stdout) {
    shown += String(piece)
    if (shown.endsWith(': ')) child.stdin.write(inputs.shift() ?? '')
  }
  return { code: await ended, shown: shown.replaceAll('\r\n', '\n') }
}

test.runIf(process.platform === 'linux')('a terminal does not show the passwords that it asks for', async () => {
  const node = await new OneNode({ bcryptCost: 4 }).start()
  onTestFinished(() => node.stop())
  const add = ['user', 'add', 'root', '--endpoints', node.url]
  const prompts = 'New password for root: \nRepeat the password: \n'
  const ctrlC = '\u0003'
  const backspace = '\u007F'

  const differ = { code: 2, shown: `${prompts}synod: the two passwords differ: nothing was changed\n` }
  expect(await inTerminal(add, 'hidden\r', 'other\r')).toEqual(differ)
  expect(await inTerminal(add, ctrlC)).toEqual({ code: 130, shown: 'New password for root: \n' })
  expect(await inTerminal(add, `hiddem${backspace}n\r`, 'hidden\r')).toEqual({
    code: 0,
    shown: `${prompts}User root created\n`,
  })

  // The login prompt hides the password too.
  for (const words of ['user grant-role root root', 'auth enable'])
    expect(await runHere([...words.split(' '), '--endpoints', node.url])).toMatchObject({ code: 0 })
  expect(await inTerminal(['user', 'list', '--user', 'root', '--endpoints', node.url], 'hidden\r')).toEqual({
    code: 0,
    shown: 'Password for root: \nroot\n',
  })
})
