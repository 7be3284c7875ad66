/** How a router marks a request for a canary's preview or smoke test. It deletes this header from all other requests. */
export const PREVIEW_MARK = { header: 'holdfast-forwarded', value: 'preview' } as const;
