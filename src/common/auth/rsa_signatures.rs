//! Signatures of the text `klog` that openssl has made with one RSA key.

/// The modulus of the key; its exponent is 65537.
pub(crate) const MODULUS: &str = "rbgBRCvZZwyygN-YE6Gr37wtQ68r9-PM64o9NPKWbmuPIStY1tCyvyDT7p0ZDnJUgT6ZYbwm9aGDx90ymwXHKE-W6pSoRpoSBY9dWw4Yseu1xmZGPCb4wBVXPjffZ6hR-8icVdB-hUH2Bkk9JBD6u4YtBCUJ8iAi4q5i6YuXu5lmyuTSS1w470LFPLobcOP9pv2OR8UynYnd7oXI4PNXI8Pm3jb_-fuedHgl08pnBKs84SC8imhOn8spbO9O-MWhoB3VJMPrHR56nceeGuaKxus_2r8qB1PLgY9Bv6sv74pY8V8AztgY2gpRaNMJFIHnh7dBzrfIcmFH6Fjk9GGcfQ";

pub(crate) const SIGNATURES: [(&str, &str); 6] = [
    (
        "RS256",
        "MZHa0jhsPfg0uyd5hYRN56rJE89lc9qlvX1pwDvSe2g6N_6Ith_CbXnjJwvsWK7iosey7HKJabFXbBUC_kLwA4k2rvD2OVLRldMlUJpLfsiHnsTouVoDp_Y2z8b9Tz8sWCKzZ6O4W8noIRWAB1MbfjypvyuA5nJYB7uJ-GJeijX3H-te4S3iaCe5sp5xT2189tVX2Fhl-8G-Ak07oVdIBjOz0bmo6zWxPw3cPvO3TA4F1WiQ0iD_HPTrOaW-9_0_sRQo0ia7rabC9PYz9nn0w2HzY8D3c1FaTwJ_b42Pf5QYR0Er2Yost3pNyLOUC_4QPm0jHbgHd03eNA4J3AQ3lA",
    ),
    (
        "RS384",
        "GMg3buYYHn7_FKkp_wERDqfjt_jkeVq8JnTBG0cDzWrMdgGrlclAFX4J2boSrf7oRzdYbCVCkELatwXVWpdQ6Bydtay9ASwpZ6bOxooimFvxNojFQS1uIaX2NuCR4uAMGAtXQngSupG8cxAVfVEy9ZWVOshyiVHSMpW5CdwOKc1QCGRp387gfRSlbIjBxJkXfofXXi8m0tpYGQUnp3usVV_PJzOYeWfTdVmq_-H66b0xOOTsugiev9NI3WblkyLs9oX05fERTp85MYlMBM03623gPt2sO6bTeZ_ejSvXkt4rO8qGlalBha69DfVuj2SsVESrn0_PXE5SxxMlDw6vZA",
    ),
    (
        "RS512",
        "mlq90iq6ECkXYHycKcWsK8QNaTmO1yB1tjydFFSmeInWGubPQaMK4ncnjPH0T-SD0G4rSNaAH3z-9ChN9Xs6xeAUGqBHtbu8_h8KRuLZeZGcY_dKvP1SNkaRNFDUwIOTicley_ZOGLynTdvhsbkS_bbGyehpyu86c6ni-JrgB9XYy1cQ8QmFLpqWpd0WaYNfNxHwYA1BF6Ciqp8imn8yvHrTgfAXLTg-JUYixmYhalnCNJvPp7JfS5djyF5ur-_BlNjAt-Q9lb5B3Ifjh1MBDUHyrU4cZM6u0YaktIXYOM3NCKhtJrCFfBB-Q2dlkC0Cn2icPKb5lhbLOo1yGDTyFw",
    ),
    (
        "PS256",
        "erCQdtNp8VSycW8ukjQ78lPiaxl0HD7_h44FqSy7OZrlm9gTMA9XHowW--m7ipd3cctjfROUuqQRR4BZFGlyu9MpMRg4fIqDRdi2fnEUJ8RND5bSw9DZ110xql-Khkqz8WmnyuflI0sxdvOzLZaFww5IhnZdrgzZFEy0fZtjHSWCWTkMHkqJ9TmlXLg2LeIGiYeVBdxunMa48R3mhKDrE2U0iDxFvN0BpgsCs8XIjGXZ3me6ve2xwD3P80F_ynJMPw1RDWWOzS_Ro5NRi6tHIPQclVLKcAT5Z6Gw3LBBlbq_Qij-dHvetuccf-YKHzlJRq--4TEs5I2vXBDVfYqfaQ",
    ),
    (
        "PS384",
        "pKwxiEv2sgFDekEXdcGkqBD7NiIhBosibfijWc5bBcc47NgAUKQzv16z2PahUsZKOfH4rN2kIN1fYHGWavhoEiykfeu4N9XZsPDCUNuQ52ioq7gS18kzks1251JIqdIjcrF2ddtIaua3D_bGtc_BBm5999bTvOZuUIdNnE2nln52gGemPq3Fcv0PBfDCVgAzMdUVkskEvfDv7ojFaxW3ViV7uuVPTEuYZmtO9ifkCffTihXyQZALjAI01e4JJ3pE1pMS-5k28pz7IW-3WllaXXQPFJ_IE4FPkl_45_bnLfDGFziw8etQRzVspcsMPIZEdKJJ-ewpePkZVD63dlWpyQ",
    ),
    (
        "PS512",
        "hSelbjDEOuH-ocDGzUQ1WGggbVVtLbktiTjdEHaeAVNw24bP_cNie8sboWBUPjm7u9SoRWtp74I8tix4J2Gwi0f30mWzHjpH4yeiaGXb8--GTBeXpLSYelQHzt1YHFCeyOgJfbotYQI4oLjwq7IJ_ZKf_fy6mFBvd0h2GNSNKcOSJdnxfZu7RrrWxGy_-_l78MtoOwgUXI0pQVJ2WYiqghajCLFxTgkKQlOQHFdBceQI-UPAnWegJxfRYPOLxQHe_8JDQuV9yTP9pP1JW1F3rsfqdfXHsPbkSLiLBX8jEqk01rdpfQT0-scE0Mp2-TDi8qJQtyvucklXLMTcBk0D9w",
    ),
];
