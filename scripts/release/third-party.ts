import { execFileSync } from 'node:child_process'
import { existsSync, mkdtempDisposableSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { BundledPackage } from '../build/plugins.ts'
import { commandFolder, serverFolder } from '../build/rolldown.config.ts'
import { version } from './artifacts.ts'

// Describes the third-party code in the executable: this Node.js, and the packages that the bundler included.

const fromBundle = (name: string): string => readFileSync(join(serverFolder, commandFolder, name), 'utf8')

export function thirdPartyLicenses(): string {
  return `${fromBundle('LICENSES.txt')}\n\nNode.js\n\n${nodeLicense()}`
}

/** The Node.js that `npm ci` installs lacks its license file, but the package that it came from has it. */
function nodeLicense(): string {
  const installed = join(process.execPath, '../../LICENSE')
  if (existsSync(installed)) return readFileSync(installed, 'utf8')

  using scratch = mkdtempDisposableSync(join(tmpdir(), 'synod-release-'))
  const options = { cwd: scratch.path, encoding: 'utf8' } as const
  const spec = `node-${process.platform}-${process.arch}@${process.versions.node}`
  const archive = execFileSync('npm', ['pack', '--silent', '--prefer-offline', spec], options).trim()
  return execFileSync('tar', ['-xzOf', archive, '--occurrence', 'package/LICENSE'], options)
}

/** Returns a CycloneDX document. `npm sbom` omits packages that are also optional peers of a development tool. */
export function softwareBillOfMaterials(commit: string): object {
  const packages = JSON.parse(fromBundle('packages.json')) as BundledPackage[]
  const { node } = process.versions
  return {
    bomFormat: 'CycloneDX',
    specVersion: '1.6',
    metadata: {
      component: {
        type: 'application',
        name: 'synod',
        version,
        licenses: [{ expression: 'Apache-2.0' }],
        pedigree: { commits: [{ uid: commit }] },
      },
    },
    components: [
      {
        type: 'platform',
        name: 'node',
        version: node,
        purl: `pkg:generic/node@${node}`,
        cpe: `cpe:2.3:a:nodejs:node.js:${node}:*:*:*:*:*:*:*`,
        licenses: [{ expression: 'MIT' }],
      },
      ...packages.map((bundled) => ({
        type: 'library',
        name: bundled.name,
        version: bundled.version,
        purl: `pkg:npm/${bundled.name.replace('@', '%40')}@${bundled.version}`,
        licenses: [{ expression: bundled.license }],
      })),
    ],
  }
}
