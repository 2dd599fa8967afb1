import { spawnSync } from 'node:child_process'
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { UsageError } from './command.ts'
import type { Mutation } from './mutant.ts'

/** Reads a patch as one mutation for each file that it changes. The working tree stays as it is. Throws `UsageError`. */
export function readPatch(patch: string): Mutation[] {
  if (!existsSync(patch)) throw new UsageError(`the patch ${resolve(patch)} does not exist`)

  const copy = mkdtempSync(join(tmpdir(), 'synod-patch-'))
  try {
    // Each line has the added lines, the removed lines and the path.
    const statistics = gitApply(patch, copy, '--numstat').trim().split('\n')
    const modules = statistics.map((line) => line.split('\t')[2] ?? '')
    for (const module of modules) {
      if (!existsSync(module)) throw new UsageError(`${patch} changes ${module}, which does not exist`)
      cpSync(module, join(copy, module))
    }

    if (isAlreadyApplied(patch, copy))
      throw new UsageError(`${patch} is already in the source. Undo it first: git apply --reverse ${patch}`)

    // One line of context is enough, so that a patch survives changes nearby.
    gitApply(patch, copy, '-C1')
    const deleted = modules.find((module) => !existsSync(join(copy, module)))
    if (deleted !== undefined) throw new UsageError(`${patch} deletes ${deleted}, but a mutant can only change a file`)

    const mutations = modules.map((module) => ({
      module,
      old: readFileSync(module, 'utf8'),
      new: readFileSync(join(copy, module), 'utf8'),
    }))
    // A patch may change only a file's mode. It plants no bug, and must not be reported as a miss.
    if (mutations.every((mutation) => mutation.old === mutation.new)) throw new UsageError(`${patch} changes no text`)
    return mutations
  } finally {
    rmSync(copy, { recursive: true })
  }
}

/** Whether the files still have the edit from which the patch was made. */
function isAlreadyApplied(patch: string, cwd: string): boolean {
  const applies = (option: string): boolean =>
    spawnSync('git', ['apply', '--check', option, resolve(patch)], { cwd }).status === 0

  return !applies('-C1') && applies('--reverse')
}

function gitApply(patch: string, cwd: string, option: string): string {
  const { status, stdout, stderr, error } = spawnSync('git', ['apply', option, resolve(patch)], {
    cwd,
    encoding: 'utf8',
  })
  if (error !== undefined) throw error
  if (status !== 0) throw new UsageError(`${patch} does not apply: ${stderr.trim()}`)
  return stdout
}
