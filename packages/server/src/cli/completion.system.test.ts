import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { runCommandInProcess, temporaryFolder } from '../../test/fixtures/processes.ts'
import { canUse } from '../../../../scripts/programs.ts'

// Goal: Tab completes commands, flags and values. Method: run the scripts in each installed shell.

/** For each shell, a program that prints the completions for its arguments, one per line. */
const programs = {
  bash: `source "$1"; shift; COMP_WORDS=("$@"); COMP_CWORD=$(($#-1)); _synod; printf '%s\\n' "\${COMPREPLY[@]}"`,
  // The real completion functions of zsh need a terminal, so they are replaced with stubs.
  zsh: `compdef() { }; _files() { }; _describe() { print -rl -- "\${(@)\${(@P)2}%%:*}" | grep -e "^\${words[CURRENT]}" }
    source "$1"; shift; words=("$@"); CURRENT=$#; _synod`,
  fish: `source $argv[1]; complete -C (string join ' ' -- $argv[2..-1]) | string split -f1 \\t`,
} as const

/** Keep each shell from reading its startup files. */
const flags = { bash: ['--norc'], zsh: ['-f'], fish: ['--no-config'] } as const

describe.each(['bash', 'zsh', 'fish'] as const)('%s', (shell) => {
  test.runIf(canUse(shell))('completes commands, their flags, and values', async () => {
    using folder = temporaryFolder()
    const script = join(folder.path, 'script')
    writeFileSync(script, (await runCommandInProcess(['completion', shell])).stdout)
    // Returns what the shell offers for the last of these words. An empty word means that Tab follows a space.
    const complete = (...words: readonly string[]): string[] => {
      // With -c, bash and zsh take the first argument as $0.
      const name = shell === 'fish' ? [] : [shell]
      const args = [...flags[shell], '-c', programs[shell], ...name, script, 'synod', ...words]
      const { stdout, stderr } = spawnSync(shell, args, { encoding: 'utf8' })
      expect(stderr).toBe('')
      return stdout.split('\n').filter((line) => line !== '')
    }

    expect(complete('le')).toContain('lease')
    expect(complete('lease', '').toSorted()).toEqual(['grant', 'keep-alive', 'list', 'revoke', 'timetolive'])
    expect(complete('member', 'add', '--le')).toContain('--learner')
    expect(complete('get', '--order', '').toSorted()).toEqual(['ASCEND', 'DESCEND'])
    // Another command has a flag with the same name.
    expect(complete('explore', '--order', '')).toContain('breadth')
    expect(complete('completion', '').toSorted()).toEqual(['bash', 'fish', 'zsh'])
  })
})

test('an unknown shell is rejected with a list of the supported ones', async () => {
  expect(await runCommandInProcess(['completion', 'tcsh'])).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('bash, zsh, fish'),
  })
})
