/** The argument and the flags that name the old server and the login there. */
import {Args, Flags} from '@oclif/core'
import type {SourceFlags} from '../../tools/migrate/source-login.ts'

export const sourceArg = {
  source: Args.string({
    required: true,
    ignoreStdin: true,
    description: 'URL of the old server, of a node of its cluster, or of its sentinels.',
  }),
}

const file = (description: string) => Flags.string({helpValue: 'file', helpGroup: 'OLD SERVER', description})

export const sourceFlags = {
  'source-password-file': file("File with the old server's password. KV_SOURCE_PASSWORD does the same."),
  'sentinel-password-file': file("File with the old sentinels' password, if it differs."),
  'source-ca': file("The CA of the old server's certificate. Default: the public CAs."),
  'source-cert': file('A certificate to show to the old server.'),
  'source-cert-key': file('The key of that certificate.'),
} satisfies Record<keyof SourceFlags, unknown>
