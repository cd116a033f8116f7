package locale

import (
	"slices"
	"strings"

	"golem/internal/pattern"
)

// A name is a locale's name in its parts, like sr_RS, .UTF-8 and @latin.
type name struct {
	language string // language and territory, like "sr_RS"
	charset  bool   // the name contains .UTF-8
	modifier string // like "@latin", or ""
}

var namePattern = pattern.Of(`^(C|[a-z]{2,3}(?:_[A-Z]{2})?)(\.(?i:utf-?8))?(@[a-z]+)?$`)

// parse splits the name of a UTF-8 locale. It returns false for any other text.
func parse(text string) (name, bool) {
	m := namePattern().FindStringSubmatch(text)
	if m == nil {
		return name{}, false
	}
	n := name{m[1], m[2] != "", m[3]}
	isUTF8 := n.charset || n.isOnlyUTF8()
	return n, isUTF8 && (n.language != "C" || n.modifier == "")
}

// nameOf parses a locale name that has already been validated.
func nameOf(text string) name {
	n, _ := parse(text)
	return n
}

func (n name) with(charset string) string {
	if !n.charset {
		charset = ""
	}
	return n.language + charset + n.modifier
}

// String returns the name as people write it, like "de_DE.UTF-8".
func (n name) String() string { return n.with(".UTF-8") }

// source returns the name of the locale's source file, which localedef reads.
func (n name) source() string { return n.language + n.modifier }

// isBuiltIn reports whether the locale comes with libc itself.
func (n name) isBuiltIn() bool { return n.language == "C" }

// line returns the locale's line in /etc/locale.gen. For a name with a modifier, it uses the spelling of Debian's package.
func (n name) line() string {
	if n.modifier != "" && n.isOnlyUTF8() {
		return n.source() + " UTF-8"
	}
	return n.String() + " UTF-8"
}

func (n name) isOnlyUTF8() bool { return slices.Contains(strings.Fields(onlyUTF8), n.source()) }

// onlyUTF8 lists the locales of glibc 2.36 that use UTF-8 although their names have no character set. All other such names
// mean a legacy character set.
const onlyUTF8 = `
aa_ER aa_ER@saaho aa_ET agr_PE ak_GH am_ET anp_IN ar_IN ar_SS as_IN ayc_PE az_AZ az_IR be_BY@latin bem_ZM ber_DZ ber_MA
bho_IN bho_NP bi_VU bn_BD bn_IN bo_CN bo_IN brx_IN byn_ER ca_ES@valencia ce_RU chr_US ckb_IQ cmn_TW crh_UA csb_PL cv_RU
doi_IN dsb_DE dv_MV dz_BT en_AG en_IL en_IN en_NG en_ZM eo es_CU fa_IR ff_SN fil_PH fur_IT fy_DE fy_NL gez_ER gez_ER@abegede
gez_ET gez_ET@abegede gu_IN ha_NG hak_TW hi_IN hif_FJ hne_IN ht_HT hy_AM ia_FR ig_NG ik_CA iu_CA kab_DZ km_KH kn_IN kok_IN
ks_IN ks_IN@devanagari ky_KG lb_LU li_BE li_NL lij_IT ln_CD lo_LA lzh_TW mag_IN mai_IN mai_NP mfe_MU mhr_RU miq_NI mjw_IN
ml_IN mn_MN mni_IN mnw_MM mr_IN my_MM nan_TW nan_TW@latin nds_DE nds_NL ne_NP nhn_MX niu_NU niu_NZ nl_AW nr_ZA nso_ZA om_ET
or_IN os_RU pa_IN pa_PK pap_AW pap_CW ps_AF quz_PE raj_IN rif_MA rw_RW sa_IN sah_RU sat_IN sc_IT sd_IN sd_IN@devanagari se_NO
sgs_LT shn_MM shs_CA si_LK sid_ET sm_WS so_ET sq_MK sr_ME sr_RS sr_RS@latin ss_ZA sw_KE sw_TZ syr szl_PL ta_IN ta_LK te_IN
the_NP ti_ER ti_ET tig_ER tk_TM tn_ZA to_TO tpi_PG ts_ZA tt_RU tt_RU@iqtelif ug_CN unm_US ur_IN ur_PK uz_UZ@cyrillic ve_ZA
vi_VN wae_CH wal_ET wo_SN yo_NG yue_HK yuw_PG`
