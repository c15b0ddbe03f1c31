"""Issuers of OpenID Connect tokens."""

from support.access.accounts import (
    ARN,
    refused,
)


def test_a_provider_keeps_its_audiences(iam):
    made = iam.CreateOpenIDConnectProvider(Url="https://id.example/x", ClientIDList=["a"])
    it = {"OpenIDConnectProviderArn": made["OpenIDConnectProviderArn"]}
    iam.AddClientIDToOpenIDConnectProvider(**it, ClientID="b")
    iam.RemoveClientIDFromOpenIDConnectProvider(**it, ClientID="a")
    iam.UpdateOpenIDConnectProviderThumbprint(**it, ThumbprintList=["f" * 40])

    shown = iam.GetOpenIDConnectProvider(**it)
    assert (shown["Url"], shown["ClientIDList"]) == ("id.example/x", ["b"])
    listed = iam.ListOpenIDConnectProviders()["OpenIDConnectProviderList"]
    assert listed == [{"Arn": f"{ARN}oidc-provider/id.example/x"}]
    for url in ("http://id.example", "https://me@id.example", "https://id.example?x"):
        with refused("InvalidInput"):
            iam.CreateOpenIDConnectProvider(Url=url)
    iam.DeleteOpenIDConnectProvider(**it)
    assert iam.book.account.providers == {}
