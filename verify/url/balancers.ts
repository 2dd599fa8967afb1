import assert from 'node:assert/strict'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { findProgram } from '../../scripts/programs.ts'
import { Subprocess } from '../../scripts/subprocess.ts'

// Runs the configurations that the manual shows. Only their addresses and the certificate's path are replaced.

export type BalancerName = 'haproxy' | 'nginx'

export interface BalancerSettings {
  readonly name: BalancerName
  /** For its configuration and its temporary files. */
  readonly folder: string
  readonly port: number
  /** The members' HTTP addresses. */
  readonly members: readonly string[]
  /** The certificate, followed by its key. */
  readonly pemFile: string
  /** Uses the setting against which the manual warns. */
  readonly hasUnsafeRetries: boolean
}

export const balancerNames: readonly BalancerName[] = ['haproxy', 'nginx']

const page = readFileSync(join(import.meta.dirname, '../../docs/replicate/url-balancers.md'), 'utf8')

/** Debian installs both in a folder that is only on root's PATH. */
export function findBalancer(name: BalancerName): string | undefined {
  const ofDebian = `/usr/sbin/${name}`
  return findProgram(name) ?? (existsSync(ofDebian) ? ofDebian : undefined)
}

/** The process may not be listening yet. */
export function startBalancer(settings: BalancerSettings): Subprocess {
  const { name, folder } = settings
  const file = join(folder, `${name}.conf`)
  const program = findBalancer(name) ?? name
  const configuration = localConfiguration(settings)

  if (name === 'haproxy') {
    writeFileSync(file, `global\n  maxconn 400\n\n${configuration}`)
    return new Subprocess(program, ['-db', '-f', file])
  }

  writeFileSync(file, wholeNginxFile(configuration))
  return new Subprocess(program, ['-p', folder, '-e', 'stderr', '-c', file])
}

function localConfiguration({ name, port, members, pemFile, hasUnsafeRetries }: BalancerSettings): string {
  const block = new RegExp(`^## ${name}\\n.*?^\`\`\`\\w+\\n(.*?)^\`\`\``, 'ims').exec(page)
  let text = block?.[1] ?? ''

  function replace(published: string, local: string): void {
    assert.ok(text.includes(published), `the manual's configuration for ${name} lacks "${published}"`)
    text = text.replaceAll(published, local)
  }

  replace(name === 'haproxy' ? ':443 ssl' : '443 ssl', `127.0.0.1:${port} ssl`)
  replace('/etc/ssl/private/sql.pem', pemFile)
  for (const [index, address] of members.entries()) replace(`10.0.0.${index + 1}:8080`, address)
  assert.doesNotMatch(text, /10\.0\.0\./, 'the balancer must use only the members of this check')

  if (hasUnsafeRetries) {
    const { safe, unsafe } = retrySettings(name)
    replace(safe, unsafe)
  }
  return text
}

/** Reads the first setting of each column in the manual's table of retries. */
function retrySettings(name: BalancerName): { safe: string; unsafe: string } {
  const row = new RegExp(`^\\| ${name} +\\| \`(.+?)\` +\\| \`(.+?)\``, 'im').exec(page)
  const [, safe, unsafe] = row ?? []

  assert.ok(safe !== undefined && unsafe !== undefined, `the manual's table of retries lacks ${name}`)
  return { safe, unsafe }
}

/** Makes nginx one process in the foreground, which writes only to its own folder. */
function wholeNginxFile(httpBlock: string): string {
  const temporaryKinds = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi']
  const temporaryPaths = temporaryKinds.map((kind) => `${kind}_temp_path ${kind};`)

  const main = ['daemon off;', 'master_process off;', 'pid nginx.pid;', 'events {}']
  return [...main, 'http {', 'access_log off;', ...temporaryPaths, httpBlock, '}'].join('\n')
}
