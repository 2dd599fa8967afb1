import { accessSync } from 'node:fs'
import { totalmem } from 'node:os'
import { resolve } from 'node:path'
import { dropInAdvice } from '../../start/service-manager.ts'
import { canSendDatagrams } from '../../start/unix-datagram.ts'
import { yesOrNo } from '../../../config/options.ts'
import { ok, problem, warning, type Finding } from '../finding.ts'
import { isSettingVariable, readDeploymentFile, type EtcdDeployment } from './deployment.ts'
import { readAssignments } from './assignments.ts'
import { argumentsOf } from './exec-start.ts'
import type { UnitFile } from './unit-file.ts'
import { splitWords } from './unit-words.ts'

/**
 * Derives the command line and the environment that systemd gives etcd, for `synod doctor --etcd`. The rules are those
 * of systemd.service(5). File names with wildcards ("patterns") are not followed, and are reported as unresolved.
 *
 * `unit.all(KEY)` returns all values of a setting, and `unit.last(KEY)` the one that is in effect. `unit.expand`
 * replaces systemd's specifiers, such as `%H` for the host name, and records those it does not know in
 * `unknownSpecifiers`.
 */
export function fromUnit(unit: UnitFile): EtcdDeployment {
  const files = environmentFilesOf(unit)
  const patterns = files.filter(isPattern)
  const plainFiles = files.filter((file) => !isPattern(file))
  const { values, findings } = environmentOf(unit, plainFiles)
  const args = argumentsOf(unit, values)
  // A dash before the directory only tells systemd that it may be missing.
  const directory = unit.expand(unit.last('WorkingDirectory') ?? '/').replace(/^-/, '')

  return {
    args,
    variables: Object.fromEntries([...values].filter(([name]) => isSettingVariable(name))),
    unresolved: [
      ...patterns,
      ...unit.unknownSpecifiers,
      // These variables are inherited from systemd's own environment, which cannot be seen from here.
      ...unit.all('PassEnvironment').flatMap(splitWords).filter(isSettingVariable),
    ],
    findings: [
      ok('unit', `read ${[...unit.files, ...files].join(', ')}`),
      ...unit.findings,
      ...findings,
      ...checkCompatibility(unit),
    ],
    locate: (path) => resolve(directory, path),
    // `MemoryLimit` is the older name of `MemoryMax`.
    memoryBytes: parseMemoryLimit(unit.last('MemoryMax') ?? unit.last('MemoryLimit') ?? ''),
    runsAsImageUser: false,
  }
}

/**
 * The paths in `EnvironmentFile=`. A dash before a path makes the file optional, so it is left out if it is missing.
 */
export function environmentFilesOf(unit: UnitFile): string[] {
  return unit.all('EnvironmentFile').flatMap((value) => {
    const file = unit.expand(value.replace(/^-/, ''))
    const isOptional = value.startsWith('-')
    return isOptional && !isPattern(file) && isMissing(file) ? [] : file
  })
}

/** Whether the file does not exist. "Permission denied" does not count, because systemd reads the file as root. */
function isMissing(file: string): boolean {
  try {
    accessSync(file)
    return false
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'EACCES'
  }
}

function isPattern(file: string): boolean {
  return /[*?[]/.test(file)
}

/** Returns the unit's variables. Those from `files` override `Environment=`, whatever their order in the unit. */
function environmentOf(unit: UnitFile, files: readonly string[]): ReturnType<typeof readAssignments> {
  const values = new Map<string, string>()
  const findings: Finding[] = []
  for (const word of unit.all('Environment').flatMap(splitWords)) {
    const [, name, value = ''] = /^(\w+)=(.*)/s.exec(unit.expand(word)) ?? []
    const found = 'Environment= has a word that is not NAME=value, so systemd and this check ignore it'
    if (name === undefined) findings.push(warning('file', found, 'put quotes around an assignment with spaces'))
    else values.set(name, value)
  }

  for (const file of files) {
    const read = readAssignments(readDeploymentFile(file), file)
    for (const [name, value] of read.values) values.set(name, value)
    for (const finding of read.findings) findings.push(finding)
  }

  // `UnsetEnvironment=` removes a variable by its name, or only if it has a given value.
  const unset = new Set(unit.all('UnsetEnvironment').flatMap(splitWords))
  for (const [name, value] of values) if (unset.has(name) || unset.has(`${name}=${value}`)) values.delete(name)
  return { values, findings }
}

/** Finds the settings under which etcd runs, but Synod does not. */
function checkCompatibility(unit: UnitFile): Finding[] {
  const findings: Finding[] = []

  // With Type=notify, systemd waits for a datagram that says "ready". If this Node.js cannot send one, Synod has a
  // child process do it. But systemd accepts the datagram from a child only with NotifyAccess=all.
  const notifies = unit.last('Type')?.startsWith('notify') === true
  if (notifies && unit.last('NotifyAccess') !== 'all' && !canSendDatagrams()) {
    const found = `the start would time out, because on Node.js ${process.versions.node} a helper process reports readiness`
    findings.push(
      problem('unit', found, `use the single executable, or ${dropInAdvice(unit.name, 'NotifyAccess=all')}`),
    )
  }
  if (yesOrNo(unit.last('MemoryDenyWriteExecute') ?? '') === true) {
    const found = 'MemoryDenyWriteExecute= would crash Synod, which compiles code while it runs'
    findings.push(problem('unit', found, dropInAdvice(unit.name, 'MemoryDenyWriteExecute=no')))
  }
  return findings
}

const exponentBySuffix: Readonly<Record<string, number>> = { K: 1, M: 2, G: 3, T: 4 }

/** Parses a memory limit such as `512M` or `50%`. Anything else means no limit. */
function parseMemoryLimit(limit: string): number {
  const [, count, suffix = ''] = /^(\d+(?:\.\d+)?)\s*([KMGT%]?)$/.exec(limit) ?? []
  if (count === undefined) return Infinity

  const multiplier = suffix === '%' ? totalmem() / 100 : 1024 ** (exponentBySuffix[suffix] ?? 0)
  return Number(count) * multiplier
}
