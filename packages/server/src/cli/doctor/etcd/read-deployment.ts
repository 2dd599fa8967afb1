import { existsSync } from 'node:fs'
import { basename, resolve } from 'node:path'
import { parseAllDocuments } from 'yaml'
import { isError } from 'synod/internal/core'
import { UsageError } from '../../../base/exit.ts'
import { warning } from '../finding.ts'
import { plainDeployment, readDeploymentFile, type EtcdDeployment } from './deployment.ts'
import { fromEnvironmentFile } from './environment-file.ts'
import { fromPod, isObject } from './pod-manifest.ts'
import { environmentFilesOf, fromUnit } from './systemd-service.ts'
import { findUnit, systemUnitFolders, UnitFile } from './unit-file.ts'

/**
 * Reads the file that `synod doctor --etcd` names, and tells from its contents whether it is a systemd unit, a Pod
 * manifest, a configuration file or an environment file. Throws a `CommandError`.
 */
export function readEtcdDeployment(file: string, unitFolders: readonly string[] = systemUnitFolders): EtcdDeployment {
  const isUnitName = file === basename(file) && !existsSync(file)
  if (isUnitName) return fromInstalledUnit(file, unitFolders)

  const text = readDeploymentFile(file)
  const lines = text.split('\n').map((line) => line.trim())
  // The first line that is neither empty nor a comment.
  const first = lines.find((line) => /^[^#;]/.test(line))
  const beginsWithSection = /^\[[A-Z][\w-]*\]$/.test(first ?? '')
  if (beginsWithSection) return fromUnit(new UnitFile(file, unitFolders))

  const beginsLikeYaml = /^(---|%YAML|\{|"?[\w-]+"?:)/.test(first ?? '')
  const hasAssignment = lines.some((line) => /^(export\s+)?\w+\s*=/.test(line))
  if (beginsLikeYaml || (first !== undefined && !hasAssignment)) return fromYaml(text, file)

  // It is an environment file. If the installed etcd.service uses it, read that unit instead: Debian's unit sets the
  // name and the data directory itself, so its environment file alone would mislead.
  const path = findUnit('etcd.service', unitFolders)
  const unit = path === undefined ? undefined : new UnitFile(path, unitFolders)
  const isOfUnit = unit !== undefined && environmentFilesOf(unit).includes(resolve(file))
  return isOfUnit ? fromUnit(unit) : fromEnvironmentFile(text, file)
}

/** As with systemctl, the name may lack its suffix. */
function fromInstalledUnit(name: string, folders: readonly string[]): EtcdDeployment {
  const unit = name.endsWith('.service') ? name : `${name}.service`
  const path = findUnit(unit, folders)
  if (path === undefined) throw new UsageError(`${name} cannot be read: there is no such file or systemd unit`)
  return fromUnit(new UnitFile(path, folders, unit))
}

/** Reads a Pod manifest, or else etcd's configuration file, which is recognized by having no `kind`. */
function fromYaml(text: string, file: string): EtcdDeployment {
  const [contents, ...others] = documentsIn(text, file)
  if (!isObject(contents)) throw unrecognized(file, '')
  if (contents['kind'] === undefined) return { ...plainDeployment, args: [`--config-file=${file}`] }
  if (contents['kind'] !== 'Pod')
    throw new UsageError(`${file} is not a Pod: name the output of kubectl get pod NAME -o yaml`)

  const pod = fromPod(contents, file)
  if (others.length === 0) return pod
  const found = `only the first of the ${others.length + 1} documents in ${file} was read`
  return { ...pod, findings: [warning('file', found, 'check each Pod in its own file'), ...pod.findings] }
}

/** Parses YAML with every scalar as a string or null. Leaves out empty documents. */
function documentsIn(text: string, file: string): unknown[] {
  return parseAllDocuments(text, { schema: 'failsafe', customTags: ['null'], merge: true }).flatMap((document) => {
    try {
      const [error] = document.errors
      if (error !== undefined) throw error
      const contents: unknown = document.toJS({ maxAliasCount: 10_000 })
      return contents === null ? [] : [contents]
    } catch (error) {
      if (!isError(error)) throw error
      throw unrecognized(file, ` (${error.message.replace(/:?\n.*/s, '')})`)
    }
  })
}

function unrecognized(file: string, why: string): UsageError {
  return new UsageError(
    `${file} is not a systemd unit, a Pod manifest, a configuration file or an environment file${why}`,
  )
}
