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
import { UnitFile } from './unit-file.ts'
import { findUnit, systemUnitFolders } from './unit-lookup.ts'

/**
 * Reads the file that `synod doctor --etcd` names, and tells from its contents whether it is a systemd unit, a Pod
 * manifest, a configuration file or an environment file. Throws a `CommandError`.
 */
export function readEtcdDeployment(file: string, unitFolders: readonly string[] = systemUnitFolders): EtcdDeployment {
  // A bare name that is not a file here, such as `etcd.service`, is looked up among the installed units.
  const isUnitName = file === basename(file) && !existsSync(file)
  if (isUnitName) return fromInstalledUnit(file, unitFolders)

  const text = readDeploymentFile(file)
  const lines = text.split('\n').map((line) => line.trim())
  // The first line that is neither empty nor a comment.
  const firstLine = lines.find((line) => /^[^#;]/.test(line))

  // A unit begins with a section header, such as `[Unit]`.
  const beginsWithSection = /^\[[A-Z][\w-]*\]$/.test(firstLine ?? '')
  if (beginsWithSection) return fromUnit(new UnitFile(file, unitFolders))

  // YAML begins with a document marker, a brace or `key:`. A file with content but no `NAME=` line cannot be an
  // environment file, so it also goes to the YAML parser, which says what is wrong with it.
  const beginsLikeYaml = /^(---|%YAML|\{|"?[\w-]+"?:)/.test(firstLine ?? '')
  const hasAssignment = lines.some((line) => /^(export\s+)?\w+\s*=/.test(line))
  if (beginsLikeYaml || (firstLine !== undefined && !hasAssignment)) return fromYaml(text, file)

  return fromEnvironmentFileOrItsUnit(text, file, unitFolders)
}

/**
 * An environment file may have only some of etcd's settings: Debian's unit, for example, sets the name and the data
 * directory itself. So if the installed etcd.service uses this file, the whole unit is read instead.
 */
function fromEnvironmentFileOrItsUnit(text: string, file: string, unitFolders: readonly string[]): EtcdDeployment {
  const unitPath = findUnit('etcd.service', unitFolders)
  const unit = unitPath === undefined ? undefined : new UnitFile(unitPath, unitFolders)
  const isUsedByUnit = unit !== undefined && environmentFilesOf(unit).includes(resolve(file))
  return isUsedByUnit ? fromUnit(unit) : fromEnvironmentFile(text, file)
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
      const summary = error.message.replace(/:?\n.*/s, '') // The later lines quote the file.
      throw unrecognized(file, ` (${summary})`)
    }
  })
}

/** `why` is appended to the message, and may be empty. */
function unrecognized(file: string, why: string): UsageError {
  return new UsageError(
    `${file} is not a systemd unit, a Pod manifest, a configuration file or an environment file${why}`,
  )
}
