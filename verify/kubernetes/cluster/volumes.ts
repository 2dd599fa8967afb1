import { chmodSync, chownSync, mkdirSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Api } from './api.ts'
import type { Mounts } from './images.ts'
import type { Labels, Pod, Volume } from './objects.ts'

/** A pod's volumes, as folders that belong to root and to the pod's `fsGroup`. A claim's folder is named by its UID. */
export class Volumes {
  private readonly api: Api
  private readonly folder: string
  private readonly pod: Pod
  private readonly written = new Map<string, string>()
  private token: string | undefined

  constructor(api: Api, folder: string, pod: Pod) {
    this.api = api
    this.folder = folder
    this.pod = pod
  }

  /** Brings the files up to date. Returns undefined if an object that they come from is missing. */
  async sync(): Promise<Mounts | undefined> {
    const { metadata, spec } = this.pod
    const mounts: Mounts[number][] = []
    for (const volume of spec.volumes ?? []) {
      const claim = volume.persistentVolumeClaim
      const name =
        claim === undefined
          ? `${metadata.uid}-${volume.name}`
          : this.api.find('persistentvolumeclaims', metadata.namespace, claim.claimName)?.metadata.uid
      const readOnly = (claim ?? volume.emptyDir) === undefined
      const files = readOnly ? await this.filesOf(volume) : {}
      if (name === undefined || files === undefined) return undefined

      const source = join(this.folder, name)
      this.write(source, files)
      for (const mount of spec.containers[0].volumeMounts ?? [])
        if (mount.name === volume.name) mounts.push({ source, target: mount.mountPath, readOnly })
    }
    return mounts
  }

  private write(directory: string, files: Labels): void {
    if (this.written.get(directory) === JSON.stringify(files)) return
    this.written.set(directory, JSON.stringify(files))

    const group = this.pod.spec.securityContext.fsGroup
    mkdirSync(directory, { recursive: true })
    chownSync(directory, 0, group ?? 0)
    chmodSync(directory, 0o2775)

    for (const [name, text] of Object.entries(files)) {
      writeFileSync(join(directory, '.next'), text, { mode: group === undefined ? 0o444 : 0o440 })
      renameSync(join(directory, '.next'), join(directory, name))
    }
  }

  private async filesOf({ secret, configMap, projected }: Volume): Promise<Labels | undefined> {
    const { namespace = '', name, uid } = this.pod.metadata
    if (configMap !== undefined) return this.api.find('configmaps', namespace, configMap.name)?.data
    if (secret !== undefined) {
      const data = this.api.find('secrets', namespace, secret.secretName)?.data
      return data && Object.fromEntries(Object.entries(data).map(([file, text]) => [file, atob(text)]))
    }
    if (projected === undefined) return undefined

    const path = `namespaces/${namespace}/serviceaccounts/${this.pod.spec.serviceAccountName}/token`
    const spec = { expirationSeconds: 86_400, boundObjectRef: { apiVersion: 'v1', kind: 'Pod', name, uid } }
    this.token ??= ((await this.api.change('POST', path, { spec })) as { status: Labels } | undefined)?.status['token']
    const ca = this.api.find('configmaps', namespace, 'kube-root-ca.crt')?.data
    return this.token === undefined || ca === undefined ? undefined : { ...ca, namespace, token: this.token }
  }
}
